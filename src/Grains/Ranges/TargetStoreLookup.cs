using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Store lookups for syncing to a target block.</summary>
internal static class TargetStoreLookup
{
    /// <summary>Number of heights in the first lookup below a block. Doubles after each lookup that finds nothing.</summary>
    private const ulong StepFirst = 8_192;

    /// <summary>Maximum number of lookups that find only contiguous blocks. The search for a gap stops there.</summary>
    private const int ContiguousLookupsMax = 128;

    /// <summary>Returns a block by hash if it is canonical and trusted.</summary>
    public static async Task<StoredBlock?> FindOnChainAsync(IBlockStore store, Hash32 hash)
    {
        if (await store.GetAsync(hash, CancellationToken.None) is not { } block) return null;
        CanonicalEntry? entry = await store.GetCanonicalAsync(block.Number, CancellationToken.None);
        return entry is { Rank: >= TrustRank.Signed } e && e.Hash == hash ? block : null;
    }

    /// <summary>Returns blocks that are stored on another branch or only with caller rank, which need not be fetched.</summary>
    public static async Task<IReadOnlyList<StoredBlock>> ReadOffChainAsync(IBlockStore store, Hash32 hash, int count)
    {
        List<StoredBlock> found = [];
        while (found.Count < count && await store.GetAsync(hash, CancellationToken.None) is { } block)
        {
            if (found.Count > 0 && await FindOnChainAsync(store, hash) is not null) break;
            found.Add(block);
            hash = block.ParentHash;
        }

        return found;
    }

    /// <summary>Returns the missing heights between a block and the other stored blocks, if all of those are above it.</summary>
    public static async Task<BlockRange?> FindGapAboveAsync(IBlockStore store, ulong number)
    {
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(
            new BlockRange(0, long.MaxValue), TrustRank.Signed, CancellationToken.None);
        return runs is [var lowest, var next, ..] && lowest.Range.Count == 1 && lowest.Range.Last == number
            && next.Range.First > number + 1
            ? new BlockRange(number + 1, next.Range.First - 1) : null;
    }

    /// <summary>Returns the height of the highest stored block below the first gap under a block.</summary>
    /// <param name="top">The block, if it is stored.</param>
    /// <param name="number">Its height if it is not stored; null if unknown.</param>
    /// <returns>Null if there is no gap, or nothing is stored below it.</returns>
    public static async Task<ulong?> FindBelowGapAsync(IBlockStore store, StoredBlock? top, ulong? number)
    {
        ulong edge = top?.Number ?? number ?? 0;
        Hash32? parent = top?.ParentHash;   // null as soon as a block is missing
        ulong step = StepFirst;
        for (int full = 0; edge > 0 && full < ContiguousLookupsMax;)
        {
            ulong first = edge - Math.Min(edge, step);
            IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(
                new BlockRange(first, edge - 1), TrustRank.Signed, CancellationToken.None);
            if (runs.Count == 0)
            {
                edge = first;
                step = step * 2;
                parent = null;
                continue;
            }

            BlockRun run = runs[^1];
            if (parent is null || run.Range.Last != edge - 1) return run.Range.Last;
            if (run.LastHash != parent) return null;   // another branch, without a gap
            edge = run.Range.First;
            parent = run.FirstParentHash;
            full++;
        }

        return null;
    }
}
