using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace OpSync.Storage.Payloads;

/// <summary>Evicts file contents from the OS page cache.</summary>
/// <remarks>
/// Copying into recently freed pages takes a fifth of the time of copying into new ones, especially in a virtual machine.
/// </remarks>
internal static class PageCache
{
    private const int NotNeeded = 4;   // POSIX_FADV_DONTNEED

    /// <summary>
    /// Advises the OS that a flushed part of a file will not be read soon. Does nothing on systems without this advice.
    /// </summary>
    /// <param name="length">0 for the rest of the file.</param>
    public static void Drop(SafeFileHandle file, long offset, long length)
    {
        if (OperatingSystem.IsLinux()) _ = Advise(file, offset, length, NotNeeded);
    }

    [DllImport("libc", EntryPoint = "posix_fadvise")]
    private static extern int Advise(SafeFileHandle file, long offset, long length, int advice);
}
