using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>Distinguishes a full disk from other I/O errors, and computes free space limits.</summary>
public static class DiskFull
{
    /// <summary>Below this much free space, any failed write is treated as a full disk, whatever its error code.</summary>
    private const long FreeBytesLow = 1L << 20;

    private const int NoSpace = 28;
    private const int QuotaExceeded = 122;
    private const int WindowsDiskFull = unchecked((int)0x8007_0070);

    /// <summary>True if an operation in a directory failed because the disk is full.</summary>
    public static bool Is(IOException e, string directory) =>
        e is StoreFullException || e.HResult is NoSpace or QuotaExceeded or WindowsDiskFull || IsOutOfSpace(directory);

    /// <summary>True if the directory's disk has almost no free space.</summary>
    public static bool IsOutOfSpace(string directory) => Drive(directory)?.Free < FreeBytesLow;

    /// <summary>Returns the bytes available for blocks on a directory's disk, or null if unknown.</summary>
    /// <param name="reserve">Bytes that must stay free; reduced on a small disk.</param>
    /// <param name="part">Divisor of the reserve. Above 1, only that fraction must stay free.</param>
    public static long? AvailableBytes(string directory, long reserve, int part = 1)
    {
        const int share = 20;
        return Drive(directory) is { } drive ? Math.Max(0, drive.Free - (Math.Min(reserve, drive.Size / share) / part)) : null;
    }

    /// <summary>
    /// Returns the free space below which a disk counts as full, because a large group of blocks would not fit. It is lower for a
    /// small disk, which would otherwise always be full.
    /// </summary>
    public static long AvailableBytesMin(string directory)
    {
        const long most = 16 << 20;
        const int share = 20;
        return Drive(directory) is { } drive ? Math.Min(most, drive.Size / share) : most;
    }

    /// <summary>Returns why callers' fetches must wait, or null if enough space is free or that is unknown.</summary>
    /// <param name="tipBytes">Bytes that must stay free; reduced on a small disk.</param>
    public static string? CheckCallerSpace(string directory, long tipBytes)
    {
        const int share = 5;
        if (Drive(directory) is not { } drive) return null;
        long reserved = Math.Min(tipBytes, drive.Size / share);
        return drive.Free >= reserved ? null
            : $"The disk has less than {reserved / 1_000_000} MB free, which OpSync reserves for new blocks. Fetching continues "
                + "when there is more: enlarge the disk, set 'keep', or delete old blocks with 'opsync blocks prune'.";
    }

    /// <summary>Returns the mount point of a directory's file system.</summary>
    public static string RootOf(string directory)
    {
        string path = Slashed(directory);
        return DriveInfo.GetDrives().Select(static d => Slashed(d.Name))
            .Where(root => path.StartsWith(root, StringComparison.Ordinal)).MaxBy(static root => root.Length) ?? path;

        static string Slashed(string path) => Path.EndsInDirectorySeparator(path) ? path : path + Path.DirectorySeparatorChar;
    }

    /// <summary>
    /// Returns the size at which a new payload file is started. It is lower for a small disk, because space is freed only by
    /// deleting whole files.
    /// </summary>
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
        + "old blocks with 'opsync blocks prune --below N' (add --gateway URL if OpSync is running); "
        + "pending blocks are written as soon as space is available.",
        inner);

    /// <summary>Returns the drive's free and total bytes, or null if unknown.</summary>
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
