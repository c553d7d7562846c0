namespace OpSync.Storage;

/// <summary>Limits of the SQLite stores.</summary>
public sealed record StorageOptions
{
    /// <summary>Threads, and connections, that read the block store, 1 to 16. Four keep a disk of moderate queue depth busy and
    /// cost little while they wait.</summary>
    public int ReaderCount { get; init; } = 4;

    /// <summary>Reads or writes waiting for their thread, 1 to 4,096; beyond it callers wait without a thread.</summary>
    public int QueueMax { get; init; } = 256;

    /// <summary>
    /// WAL size at which a commit runs a checkpoint, 1 MiB to 1 GiB. 64 MiB is about 2,000 typical blocks: large enough that
    /// frequently written pages are copied once, and small enough to reopen quickly.
    /// </summary>
    public long CheckpointBytes { get; init; } = 64L << 20;

    /// <summary>
    /// WAL size at which the writer waits for readers to finish, for at most <see cref="BusyTimeout"/> per commit. Continuously
    /// overlapping readers would otherwise let the WAL grow without limit.
    /// </summary>
    public long LogBytesMax { get; init; } = 512L << 20;

    /// <summary>Time a connection waits for a lock of another process, up to 60 s.</summary>
    public TimeSpan BusyTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Size at which a new payload file is started; lower on a small disk. Small enough that a half-live file can still be
    /// compacted on a full disk, and large enough that 100 million blocks need only tens of thousands of files.
    /// </summary>
    public long PayloadFileBytes { get; init; } = 64L << 20;

    /// <summary>
    /// Disk space that blocks leave free, at most 1/20 of the disk. The service's own state, and the writes that pruning makes
    /// before it frees anything, must still fit when blocks do not.
    /// </summary>
    public long ReserveBytes { get; init; } = 150_000_000;

    /// <summary>Disk space that callers' fetches leave free, at most 1/5 of the disk. Zero if no tip is followed.</summary>
    public long TipBytes { get; init; }

    /// <summary>Simulated disk size for payload files, for disk-full tests; 0 for the real disk.</summary>
    internal long PayloadBytesMax { get; set; }

    /// <summary>Called before each step, with its payload file, for tests that crash there. An <see cref="IOException"/> makes
    /// the step fail.</summary>
    internal Action<DiskStep, int>? BeforeStep { get; init; }

    /// <summary>Whether payloads are moved in the background. Tests move them themselves.</summary>
    internal bool MovesPayloads { get; init; } = true;

    /// <summary>Size limit of blocks.db and trie.db, each in its own pages, for tests of a full disk; 0 is none.</summary>
    internal long PageCountMax { get; init; }

    /// <summary>Whether WAL checkpoints run in the background. Power loss tests run them explicitly, at known points.</summary>
    internal bool MovesLog { get; init; } = true;

    /// <summary>Entries of the first level of a hash index; see <c>TrieSchema</c>.</summary>
    internal long HashLevelLength { get; init; } = 16_384;
}
