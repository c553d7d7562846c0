namespace OpSync.Storage;

/// <summary>
/// An empty file that reserves disk space. It is deleted when other programs fill the disk, which leaves space for a while for
/// tip blocks, the service's own state, and a prune, which must write before it frees anything.
/// </summary>
public sealed class DiskBallast : IAsyncDisposable
{
    public const string FileName = "ballast";

    /// <summary>About one hour of 30 kB blocks at a 2 s block time.</summary>
    private const long SizeMax = 64L << 20;

    /// <summary>Divisor that limits the ballast on a small disk.</summary>
    private const long DiskShare = 20;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(3);

    private readonly string _file;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _watching;

    /// <summary>Monitors the directory's disk until disposed. Disposal does not delete the file.</summary>
    public DiskBallast(string directory, TimeProvider? time = null)
    {
        _file = Path.Combine(directory, FileName);
        _watching = Loop.RunPeriodicAsync(Period, time ?? TimeProvider.System, CheckAsync, static _ => { }, _stop.Token);
    }

    /// <summary>Deletes the ballast of a stopped service if the disk is nearly full, so that the caller can write.</summary>
    /// <param name="directory">
    /// The service's data directory, or one of its chain directories. In any other directory, a file with this name may belong to
    /// the user.
    /// </param>
    public static void ReleaseIfDiskFull(string directory)
    {
        string path = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        foreach (string candidate in (string[])[path, Path.GetDirectoryName(path) ?? path])
        {
            if (File.Exists(Path.Combine(candidate, DataDirectory.StateFile)))
                Check(Path.Combine(candidate, FileName), mayCreate: false);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private Task CheckAsync(CancellationToken stop)
    {
        Check(_file, mayCreate: true);
        return Task.CompletedTask;
    }

    private static void Check(string file, bool mayCreate)
    {
        try
        {
            DriveInfo disk = new(Path.GetDirectoryName(file)!);
            long size = Math.Min(SizeMax, disk.TotalSize / DiskShare);
            long free = disk.AvailableFreeSpace;
            bool exists = File.Exists(file);
            if (exists && free < size / 4 && IsOurs(file)) File.Delete(file);
            if (exists || !mayCreate || free < 4 * size) return;
            FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = size };
            using FileStream created = new(file, options);
            created.SetLength(size);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is unavailable or not writable. The stores report that.
        }
    }

    /// <summary>True if the file contains only zeros, so that deleting it loses nothing.</summary>
    private static bool IsOurs(string path)
    {
        using FileStream file = File.OpenRead(path);
        if (file.Length > SizeMax) return false;
        byte[] some = new byte[1 << 16];
        for (int read; (read = file.Read(some)) > 0;)
        {
            if (some.AsSpan(0, read).ContainsAnyExcept((byte)0)) return false;
        }

        return true;
    }
}
