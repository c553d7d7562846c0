using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>Tells a full disk from other faults, and says what to do.</summary>
internal static class DiskFull
{
    /// <summary>Below this much free space a failed write is taken for a full disk, whatever code the file system gave.</summary>
    private const long FreeBytesLow = 1L << 20;

    private const int NoSpace = 28, QuotaExceeded = 122, WindowsDiskFull = unchecked((int)0x8007_0070);

    /// <summary>True if an operation in a directory failed since there is no room.</summary>
    public static bool Is(IOException e, string directory) =>
        e is StoreFullException || e.HResult is NoSpace or QuotaExceeded or WindowsDiskFull || IsOutOfSpace(directory);

    /// <summary>True if the disk of a directory has no free space worth the name.</summary>
    public static bool IsOutOfSpace(string directory) => Drive(directory)?.Free < FreeBytesLow;

    /// <summary>Bytes that blocks may still take on the disk of a directory; null if it cannot be asked.</summary>
    /// <param name="reserve">What they leave; less on a small disk.</param>
    /// <param name="part">Above 1, they leave only this part of it.</param>
    public static long? AvailableBytes(string directory, long reserve, int part = 1)
    {
        const int share = 20;
        return Drive(directory) is { } drive ? Math.Max(0, drive.Free - (Math.Min(reserve, drive.Size / share) / part)) : null;
    }

    /// <summary>A disk with less room counts as full: a large group of blocks would not fit. It is less on a small disk, which
    /// would be full for ever otherwise.</summary>
    public static long AvailableBytesMin(string directory)
    {
        const long most = 16 << 20;
        const int share = 20;
        return Drive(directory) is { } drive ? Math.Min(most, drive.Size / share) : most;
    }

    /// <summary>Where the file system of a directory begins.</summary>
    public static string RootOf(string directory)
    {
        string path = Slashed(directory);
        return DriveInfo.GetDrives().Select(static d => Slashed(d.Name))
            .Where(root => path.StartsWith(root, StringComparison.Ordinal)).MaxBy(static root => root.Length) ?? path;

        static string Slashed(string path) => Path.EndsInDirectorySeparator(path) ? path : path + Path.DirectorySeparatorChar;
    }

    /// <summary>Length at which a payload file ends: less on a small disk, since only whole files give space back.</summary>
    public static long FileLength(string directory, long most)
    {
        const long least = 8 << 20;
        const int share = 100;
        return Drive(directory) is { } drive ? Math.Min(most, Math.Max(least, drive.Size / share)) : most;
    }

    /// <summary>The exception for a file that cannot grow.</summary>
    public static StoreFullException At(string file, string reason, Exception? inner = null) => new(
        $"No space is left for {file} ({reason}). "
        + $"Free space on the disk of {Path.GetDirectoryName(Path.GetFullPath(file))}, or delete "
        + "old blocks with 'opsync blocks prune --below N'; blocks that wait are written as soon as there is room.",
        inner);

    /// <summary>Null if the drive cannot be asked.</summary>
    private static (long Free, long Size)? Drive(string directory)
    {
        try
        {
            DriveInfo drive = new(directory);
            return (drive.AvailableFreeSpace, drive.TotalSize);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }
}
