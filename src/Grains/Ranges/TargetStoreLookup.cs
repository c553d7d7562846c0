using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Looks up what a sync to one block needs to know of the store.</summary>
internal static class TargetStoreLookup
{
    /// <summary>Heights of the first look below a block. Where nothing is stored, the next look is twice as far.</summary>
    private const ulong StepFirst = 8_192;

    /// <summary>Looks that find only blocks in a row. Below so many, no gap is searched.</summary>
    private const int ContiguousLookupsMax = 128;

    /// <summary>A block by its hash, if it is the stored one of its height for everybody.</summary>
    public static async Task<StoredBlock?> FindOnChainAsync(IBlockStore store, Hash32 hash)
    {
        if (await store.GetAsync(hash, CancellationToken.None) is not { } block) return null;
        CanonicalEntry? entry = await store.GetCanonicalAsync(block.Number, CancellationToken.None);
        return entry is { Rank: >= TrustRank.Signed } e && e.Hash == hash ? block : null;
    }

    /// <summary>Blocks that are stored on another fork, or on a caller's word only: they need not be asked for.</summary>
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

    /// <summary>The highest stored block below the first gap under a block.</summary>
    /// <param name="top">The block, if it is stored.</param>
    /// <param name="number">Its height if it is not; null if not known.</param>
    /// <returns>Null if there is no gap, or nothing below it.</returns>
    public static async Task<ulong?> FindBelowGapAsync(IBlockStore store, StoredBlock? top, ulong? number)
    {
        ulong edge = top?.Number ?? number ?? 0;
        Hash32? parent = top?.ParentHash;   // null as soon as a block is missing
        ulong step = StepFirst;
        for (int full = 0; edge > 0 && full < ContiguousLookupsMax;)
        {
            ulong first = edge - Math.Min(edge, step);
            IReadOnlyList<BlockRun> runs = await store.GetIslandsAsync(
                new BlockRange(first, edge - 1), TrustRank.Signed, CancellationToken.None);
            if (runs.Count == 0)
            {
                (edge, step, parent) = (first, step * 2, null);
                continue;
            }

            BlockRun run = runs[^1];
            if (parent is null || run.Range.Last != edge - 1) return run.Range.Last;
            if (run.LastHash != parent) return null;   // another fork, without a gap
            (edge, parent) = (run.Range.First, run.FirstParentHash);
            full++;
        }

        return null;
    }
}
