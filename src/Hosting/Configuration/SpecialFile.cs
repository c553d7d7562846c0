using System.Runtime.InteropServices;

namespace OpSync.Hosting.Configuration;

/// <summary>Distinguishes regular files from special files such as pipes, terminals and /dev/null.</summary>
internal static partial class SpecialFile
{
    /// <summary>True if the path exists and is not a regular file.</summary>
    public static bool Is(string path)
    {
        if (!OperatingSystem.IsLinux()) return path.StartsWith("/dev/", StringComparison.Ordinal);

        // See statx(2): STATX_TYPE requests the file type, which is in the upper bits of stx_mode.
        const int CurrentDirectory = -100;
        const int ModeAt = 28;
        const int Size = 256;
        const uint Type = 1;
        const ushort TypeMask = 0xf000;
        const ushort Regular = 0x8000;
        Span<byte> status = stackalloc byte[Size];
        return GetStatus(CurrentDirectory, path, 0, Type, ref MemoryMarshal.GetReference(status)) == 0
            && (MemoryMarshal.Read<ushort>(status[ModeAt..]) & TypeMask) != Regular;
    }

    /// <summary>True if a Unix file descriptor is a terminal. It stops being one when the terminal hangs up.</summary>
    public static bool IsTerminal(int descriptor) => !OperatingSystem.IsWindows() && IsATty(descriptor) == 1;

    [LibraryImport("libc", EntryPoint = "isatty")]
    private static partial int IsATty(int descriptor);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int GetStatus(int directory, string path, int flags, uint wanted, ref byte status);
}
