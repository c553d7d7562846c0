using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OpSync.Storage;

/// <summary>
/// Flushes files to disk and checks the OS result. .NET ignores some fsync errors, such as that of a disk that became read-only
/// after a fault.
/// </summary>
public static class DiskSync
{
    private const int Interrupted = 4;   // EINTR

    /// <summary>Returns once everything written to the file is durable.</summary>
    /// <param name="path">The file's name, for error messages.</param>
    /// <exception cref="IOException">
    /// The flush failed. Data written since the last successful flush may be lost, even if a later call succeeds.
    /// </exception>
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

    /// <summary>Flushes the stream's buffer, then the file.</summary>
    public static void Flush(FileStream file)
    {
        file.Flush();
        Flush(file.SafeFileHandle, file.Name);
    }

    /// <summary>Flushes a file that another process wrote.</summary>
    public static void Flush(string path)
    {
        using SafeFileHandle file = File.OpenHandle(
            path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        Flush(file, path);
    }

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int FileSync(SafeFileHandle file);
}
