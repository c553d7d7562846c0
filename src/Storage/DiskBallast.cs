namespace OpSync.Storage;

/// <summary>A file without content that holds some room on the disk. When other programs have filled the disk, it is deleted:
/// then the newest blocks and what the service notes of itself find room for a while, and so does a prune, which writes before it
/// frees anything.</summary>
public sealed class DiskBallast : IAsyncDisposable
{
    public const string FileName = "ballast";

    /// <summary>About an hour of a chain with a block of 30 kB every other second. On a small disk it takes less.</summary>
    private const long SizeMax = 64L << 20, DiskShare = 20;

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(3);

    private readonly string _file;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _watching;

    /// <summary>Looks after the disk of a directory until it is disposed. The file stays.</summary>
    public DiskBallast(string directory, TimeProvider? time = null)
    {
        _file = Path.Combine(directory, FileName);
        _watching = Loop.RunPeriodicAsync(s_period, time ?? TimeProvider.System, CheckAsync, static _ => { }, _stop.Token);
    }

    /// <summary>Gives the room of a stopped service to whoever writes now, if there is no other.</summary>
    /// <param name="directory">Its data directory, or that of one of its chains. In any other, the name may be somebody's
    /// own.</param>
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
            long size = Math.Min(SizeMax, disk.TotalSize / DiskShare), free = disk.AvailableFreeSpace;
            bool exists = File.Exists(file);
            if (exists && free < size / 4 && IsOurs(file)) File.Delete(file);
            if (exists || !mayCreate || free < 4 * size) return;
            FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write, PreallocationSize = size };
            using FileStream created = new(file, options);
            created.SetLength(size);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The disk is gone, or takes no files: whoever writes there says so.
        }
    }

    /// <summary>True if a file holds nothing but zeros, so that nobody misses it.</summary>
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
