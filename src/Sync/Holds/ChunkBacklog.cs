namespace OpSync.Sync.Holds;

/// <summary>The blocks that streams have fetched below the retention limit, and that await pruning.</summary>
/// <remarks>Pruning deletes only a prefix, so one low hold keeps every block that streams fetch above it.</remarks>
/// <param name="Last">The highest of the blocks.</param>
internal sealed record ChunkBacklog(ulong Blocks, ulong Last)
{
    /// <summary>From this number of blocks, new chunks below the retention limit wait for pruning.</summary>
    public const ulong BlocksMax = 32_768;

    public ChunkBacklog Add(BlockRange heights) => new(Blocks + heights.Count, Math.Max(Last, heights.Last));

    /// <summary>Deducts the blocks that were pruned, or that the retention policy now keeps.</summary>
    /// <returns>Null if none are left.</returns>
    public ChunkBacklog? Deduct(IReadOnlyList<BlockRun> stored, ulong keptFrom)
    {
        ulong end = Math.Min(keptFrom, Last + 1);
        ulong left = stored.Where(r => r.Range.First < end)
            .Aggregate(0UL, (sum, run) => sum + Math.Min(run.Range.Last + 1, end) - run.Range.First);
        return left == 0 ? null : this with { Blocks = Math.Min(Blocks, left) };
    }
}
