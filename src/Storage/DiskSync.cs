using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OpSync.Storage;

/// <summary>Makes what was written to a file durable. Durable means that the system said so: .NET passes over some of its errors,
/// such as that of a disk which takes no changes any more since it has a fault.</summary>
public static class DiskSync
{
    private const int Interrupted = 4;   // EINTR

    /// <summary>Returns when everything written to a file is on the disk.</summary>
    /// <param name="path">Its name, for the message.</param>
    /// <exception cref="IOException">The system cannot say that it is. What was written since the last success may be lost, also
    /// if a later call succeeds.</exception>
    public static void Flush(SafeFileHandle file, string path)
    {
        if (!OperatingSystem.IsLinux())
        {
#pragma warning disable RS0030 // Elsewhere a plain sync may leave it in the disk's own cache, and .NET knows what empties that.
            RandomAccess.FlushToDisk(file);
#pragma warning restore RS0030
            return;
        }

        while (FileSync(file) != 0)
        {
            int error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
                throw new IOException($"{path}: {Marshal.GetPInvokeErrorMessage(error)} (while syncing the file).", error);
        }
    }

    /// <summary>The same, with what the stream still holds.</summary>
    public static void Flush(FileStream file)
    {
        file.Flush();
        Flush(file.SafeFileHandle, file.Name);
    }

    /// <summary>The same, of what another process has written.</summary>
    public static void Flush(string path)
    {
        using SafeFileHandle file = File.OpenHandle(
            path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        Flush(file, path);
    }

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int FileSync(SafeFileHandle file);
}
