namespace OpSync.Sync.Storing;

/// <summary>The size of a full group of blocks, which a store writer commits in one transaction.</summary>
public static class CommitGroup
{
    public const int BlocksMax = 256;

    public const long BytesMax = 8 << 20;

    /// <summary>Maximum number of a chain's blocks that wait in one writer's queue for their group.</summary>
    public const int QueuedBlocksMax = 4_096;
}
