using System.Runtime.InteropServices;

namespace OpSync.Storage.Schema;

/// <summary>Makes directory entries durable. POSIX requires syncing the directory itself, which .NET cannot open.</summary>
public static class DirectorySync
{
    private const int ReadOnlyFlag = 0;   // O_RDONLY: the same value on every POSIX system
    private const int BadDescriptor = 9;   // EBADF
    private const int AccessDenied = 13;   // EACCES
    private const int InvalidArgument = 22;   // EINVAL

    private static int NotSupported => OperatingSystem.IsLinux() ? 95 : 45;   // ENOTSUP

    /// <summary>Returns once the directory's entries are durable.</summary>
    /// <exception cref="IOException">The flush failed.</exception>
    public static void Flush(string directory)
    {
        if (OperatingSystem.IsWindows()) return;
        int descriptor = Open(directory, ReadOnlyFlag);
        if (descriptor < 0) throw Failure(directory);
        try
        {
            if (FileSync(descriptor) != 0) throw Failure(directory);
        }
        finally
        {
            _ = Close(descriptor);
        }
    }

    /// <summary>
    /// Syncs a directory that the user chose, if that is possible. A directory without read permission cannot be opened, and some
    /// network file systems do not implement the call.
    /// </summary>
    /// <exception cref="IOException">The flush failed for another reason.</exception>
    public static void FlushIfSupported(string directory)
    {
        try
        {
            Flush(directory);
        }
        catch (IOException e) when (e.HResult is AccessDenied or InvalidArgument or BadDescriptor || e.HResult == NotSupported)
        {
        }
    }

    private static IOException Failure(string directory)
    {
        int error = Marshal.GetLastPInvokeError();
        return new IOException($"{directory}: {Marshal.GetPInvokeErrorMessage(error)} (while syncing the directory).", error);
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int FileSync(int descriptor);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int descriptor);
}
