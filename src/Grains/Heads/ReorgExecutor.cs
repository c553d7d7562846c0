using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Heads;

/// <summary>Gives a <see cref="ReorgPlanner"/> what the store has, and re-points the canonical index as it says.</summary>
public static class ReorgExecutor
{
    /// <summary>Blocks of one commit, and so of one step for readers. Nearly always there are far fewer.</summary>
    private const int PageLength = 65_536;

    /// <summary>Carries out an order.</summary>
    /// <param name="store">Blocks of the chain.</param>
    /// <param name="depthMax">Deepest reorganisation. Beyond it a range has to be posted.</param>
    public static async Task<SetCanonicalResult> RunAsync(IBlockStore store, SetCanonicalRequest request, int depthMax)
    {
        ReorgPlanner planner = new(request, depthMax);
        while (planner.Outcome is null)
        {
            if (planner.Take(await store.GetCanonicalAsync(planner.At.Number, CancellationToken.None)))
                planner.Descend((await store.GetAsync(planner.At.Hash, CancellationToken.None))?.ParentHash);
        }

        // From the bottom up: after a crash in between, what is done hangs together, and the next walk does the rest.
        SetCanonicalResult outcome = planner.Outcome.Value;
        foreach (BlockId[] page in outcome.Kind == SetCanonicalOutcome.Done ? planner.Changes.Chunk(PageLength) : [])
        {
            if (!await store.SetCanonicalAsync(page, request.Rank, CancellationToken.None))
                return await ExplainFailureAsync(store, request, page);
        }

        return outcome;
    }

    /// <summary>Makes the blocks canonical that a range or an import has stored below an anchor.</summary>
    /// <param name="top">The highest of them that is not canonical, and the rank of the anchor.</param>
    /// <param name="first">The lowest one.</param>
    public static async Task<SetCanonicalResult> MakeCanonicalAsync(IBlockStore store, Anchor top, ulong first)
    {
        if (await FindAboveAsync(store, top) is { } above)
            return new SetCanonicalResult(top.Block, SetCanonicalOutcome.Forbidden, top.Block, above, top.Rank);
        return await RunAsync(
            store, new SetCanonicalRequest(top.Block, top.Rank, first), (int)Math.Min(int.MaxValue, top.Number - first + 1));
    }

    /// <summary>The block because of which an anchor replaces nothing: it is higher, counts as much, and hangs on another block
    /// of the anchor's height.</summary>
    /// <returns>Null if there is none.</returns>
    public static async Task<BlockId?> FindAboveAsync(IBlockStore store, Anchor anchor)
    {
        if (anchor.Rank != TrustRank.Configured || anchor.Number >= long.MaxValue) return null;
        CanonicalEntry? canonical = await store.GetCanonicalAsync(anchor.Number, CancellationToken.None);
        if (canonical is not { Rank: >= TrustRank.Signed } entry || entry.Hash == anchor.Hash) return null;
        IReadOnlyList<BlockRun> runs = await store.GetIslandsAsync(
            new BlockRange(anchor.Number, long.MaxValue), anchor.Rank, CancellationToken.None);
        return runs is [var run, ..] && run.Range.First == anchor.Number && run.Range.Last > anchor.Number
            ? new BlockId(run.Range.Last, run.LastHash) : null;
    }

    /// <summary>Finds out why blocks could not take over: what stands below them or above them has a higher rank, or one of them
    /// has gone meanwhile.</summary>
    private static async Task<SetCanonicalResult> ExplainFailureAsync(IBlockStore store, SetCanonicalRequest request, BlockId[] blocks)
    {
        foreach (ulong number in (ulong[])[blocks[0].Number - Math.Min(1, blocks[0].Number), blocks[^1].Number + 1])
        {
            CanonicalEntry? entry = await store.GetCanonicalAsync(number, CancellationToken.None);
            if (entry is { } canonical && canonical.Rank > request.Rank)
            {
                BlockId other = new(number, canonical.Hash);
                return new SetCanonicalResult(request.Target, SetCanonicalOutcome.Forbidden, blocks[0], other, canonical.Rank);
            }
        }

        return new SetCanonicalResult(request.Target, SetCanonicalOutcome.Missing, blocks[^1]);
    }
}
