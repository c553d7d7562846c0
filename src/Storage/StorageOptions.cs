namespace OpSync.Storage;

/// <summary>Limits of the SQLite stores.</summary>
public sealed record StorageOptions
{
    /// <summary>Threads, and connections, that read the block store, 1 to 16. Four keep a disk of moderate queue depth busy and
    /// cost little while they wait.</summary>
    public int ReaderCount { get; init; } = 4;

    /// <summary>Reads or writes waiting for their thread, 1 to 4,096; beyond it callers wait without a thread.</summary>
    public int QueueMax { get; init; } = 256;

    /// <summary>Bytes of write-ahead log after which a commit moves it into the database, 1 MiB to 1 GiB. 64 MiB is about 2,000
    /// default blocks: large enough that pages written often are moved once, small enough to reopen quickly.</summary>
    public long CheckpointBytes { get; init; } = 64L << 20;

    /// <summary>Bytes of write-ahead log at which the writer waits for readers to let go of it (at most
    /// <see cref="BusyTimeout"/> per commit). Readers that overlap without a pause would otherwise let it grow for ever.</summary>
    public long LogBytesMax { get; init; } = 512L << 20;

    /// <summary>Time a connection waits for a lock of another process, up to 60 s.</summary>
    public TimeSpan BusyTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A payload file with this many bytes takes no further group; on a small disk it ends sooner. Small enough that on
    /// a full disk, half of one can still be moved out of it, which gives its space back; large enough that a hundred million
    /// blocks lie in some ten thousand files.</summary>
    public long PayloadFileBytes { get; init; } = 64L << 20;

    /// <summary>Free space that blocks leave on the disk, or a twentieth of a small disk: what the service notes of itself, and
    /// what pruning writes before it frees anything, must find room when no more blocks do.</summary>
    public long ReserveBytes { get; init; } = 150_000_000;

    /// <summary>Size of a disk for payload files alone, for tests of a full one; 0 for the real disk.</summary>
    internal long PayloadBytesMax { get; set; }

    /// <summary>Called before each step, with its payload file, for tests that crash there. An <see cref="IOException"/> makes
    /// the step fail.</summary>
    internal Action<DiskStep, int>? BeforeStep { get; init; }

    /// <summary>Whether payloads are moved in the background. Tests move them themselves.</summary>
    internal bool MovesPayloads { get; init; } = true;

    /// <summary>Size limit of blocks.db and trie.db, each in its own pages, for tests of a full disk; 0 is none.</summary>
    internal long PageCountMax { get; init; }

    /// <summary>Whether the log is copied beside the writer. Tests of a power cut copy it themselves, at moments they know.
    /// </summary>
    internal bool MovesLog { get; init; } = true;

    /// <summary>Entries of the first level of a hash index; see <c>TrieSchema</c>.</summary>
    internal long HashLevelLength { get; init; } = 16_384;
}
