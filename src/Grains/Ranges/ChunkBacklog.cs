using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Limits the disk space of chunks that await pruning. The caller persists the document.</summary>
/// <remarks>Pruning deletes only a prefix, so one paused range keeps every block that streams fetch above it.</remarks>
internal sealed class ChunkBacklog(ulong chainId, ChainDocument document, IBlockStores stores)
{
    public const ulong BlocksMax = 32_768;

    public bool IsFull => document.UnprunedChunks?.Blocks >= BlocksMax;

    /// <summary>Returns true if the retention policy does not keep a height. Also deducts the blocks that were pruned.</summary>
    public async Task<bool> IsDueAsync(IBlockStore store, ulong number)
    {
        if (stores.RetentionOf(chainId) is not { } policy || stores.SpecOf(chainId) is not { } spec) return false;
        IReadOnlyList<BlockRun> runs =
            await store.GetRunsAsync(new BlockRange(0, long.MaxValue), TrustRank.None, CancellationToken.None);
        if (runs is not [.., var highest]) return false;

        // Finding the cut of a size limit is slow, so every old block counts as due while the limit is exceeded.
        ulong head = highest.Range.Last;
        bool isTooLarge = policy.Unit == RetentionUnit.Bytes
            && await store.GetUsageAsync(CancellationToken.None) is var usage && usage.Bytes + usage.ReceiptBytes > policy.Amount;
        ulong end = policy.FindEnd(spec, isTooLarge ? head : 0, spec.Genesis.Number, head, needed: null);
        if (document.UnprunedChunks is { } backlog)
        {
            ulong blocks = Math.Min(backlog.Blocks, CountBelow(runs, Math.Min(end, backlog.Last + 1)));
            document.UnprunedChunks = blocks == 0 ? null : backlog with { Blocks = blocks };
        }

        return number < end;
    }

    /// <summary>Counts the blocks of a new chunk that is due for pruning.</summary>
    public void Add(BlockRange heights)
    {
        (ulong blocks, ulong last) = document.UnprunedChunks ?? new ChainDocument.ChunkCount(0, 0);
        document.UnprunedChunks = new ChainDocument.ChunkCount(blocks + heights.Count, Math.Max(last, heights.Last));
    }

    private static ulong CountBelow(IReadOnlyList<BlockRun> runs, ulong end) => runs.Where(r => r.Range.First < end)
        .Aggregate(0UL, (sum, run) => sum + Math.Min(run.Range.Last + 1, end) - run.Range.First);
}
