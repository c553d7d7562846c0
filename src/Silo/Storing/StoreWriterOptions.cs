using OpSync.Sync.Storing;

namespace OpSync.Silo.Storing;

/// <summary>Group commit settings of the silo's store writer.</summary>
public sealed record StoreWriterOptions
{
    /// <summary>Maximum number of blocks waiting for a commit. If the queue is full, a promotion returns "busy".</summary>
    public int QueueMax { get; init; } = CommitGroup.QueuedBlocksMax;

    /// <summary>Maximum number of blocks per commit.</summary>
    public int GroupBlocksMax { get; init; } = CommitGroup.BlocksMax;

    /// <summary>A group with this many wire bytes takes no more blocks.</summary>
    public long GroupBytesMax { get; init; } = CommitGroup.BytesMax;

    /// <summary>A small group waits this long for more blocks. If none come, it is committed.</summary>
    public TimeSpan Linger { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>While blocks keep coming, a group waits until it has this many. Otherwise a sync at full rate would pay a disk
    /// flush for a handful of blocks.</summary>
    public int GroupBlocksWanted { get; init; } = 128;

    /// <summary>Longest wait of a group after its first block, even if blocks keep coming.</summary>
    public TimeSpan LingerMax { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Delay before retrying a store that is full or broken.</summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Maximum attempts for a group if the store is neither full nor unavailable. The blocks are then dropped and fetched again
    /// later.
    /// </summary>
    public int TriesMax { get; init; } = 30;
}
