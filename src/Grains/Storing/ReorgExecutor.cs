using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Storing;

/// <summary>Feeds stored blocks to a <see cref="ReorgPlanner"/> and updates the canonical index according to its plan.</summary>
public static class ReorgExecutor
{
    /// <summary>
    /// Maximum number of blocks per commit, which readers see as one atomic change. Almost every reorg is far smaller.
    /// </summary>
    private const int PageLength = 65_536;

    /// <summary>Executes a request to make a block canonical.</summary>
    /// <param name="store">Blocks of the chain.</param>
    /// <param name="depthMax">Maximum reorg depth. A deeper reorg requires posting a range.</param>
    public static async Task<SetCanonicalResult> RunAsync(IBlockStore store, SetCanonicalRequest request, int depthMax)
    {
        ReorgPlanner planner = new(request, depthMax);
        while (planner.Outcome is null)
        {
            if (planner.Take(await store.GetCanonicalAsync(planner.At.Number, CancellationToken.None)))
                planner.Descend((await store.GetAsync(planner.At.Hash, CancellationToken.None))?.ParentHash);
        }

        // Commit bottom-up, so that after a crash the committed part is contiguous and the next walk completes the rest.
        SetCanonicalResult outcome = planner.Outcome.Value;
        foreach (BlockId[] page in outcome.Kind == SetCanonicalOutcome.Done ? planner.Changes.Chunk(PageLength) : [])
        {
            if (!await store.SetCanonicalAsync(page, request.Rank, CancellationToken.None))
                return await ExplainFailureAsync(store, request, page);
        }

        return outcome;
    }

    /// <summary>Makes canonical the blocks that a range or an import has stored below an anchor.</summary>
    /// <param name="top">The highest non-canonical one, with the rank of the anchor.</param>
    /// <param name="first">Height of the lowest one.</param>
    public static async Task<SetCanonicalResult> MakeCanonicalAsync(IBlockStore store, Anchor top, ulong first)
    {
        if (await FindAboveAsync(store, top) is { } above)
            return new SetCanonicalResult(top.Block, SetCanonicalOutcome.Forbidden, top.Block, above, top.Rank);
        return await RunAsync(
            store, new SetCanonicalRequest(top.Block, top.Rank, first), (int)Math.Min(int.MaxValue, top.Number - first + 1));
    }

    /// <summary>
    /// Finds the block that prevents an anchor from replacing stored blocks: one that is higher, has at least the same rank, and
    /// descends from a different block at the anchor's height.
    /// </summary>
    /// <returns>Null if there is none.</returns>
    public static async Task<BlockId?> FindAboveAsync(IBlockStore store, Anchor anchor)
    {
        if (anchor.Rank != TrustRank.Configured || anchor.Number >= long.MaxValue) return null;
        CanonicalEntry? canonical = await store.GetCanonicalAsync(anchor.Number, CancellationToken.None);
        if (canonical is not { Rank: >= TrustRank.Signed } entry || entry.Hash == anchor.Hash) return null;
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(
            new BlockRange(anchor.Number, long.MaxValue), anchor.Rank, CancellationToken.None);
        return runs is [var run, ..] && run.Range.First == anchor.Number && run.Range.Last > anchor.Number
            ? new BlockId(run.Range.Last, run.LastHash) : null;
    }

    /// <summary>
    /// Determines why blocks could not become canonical: the block below or above them has a higher rank, or one of them was
    /// deleted in the meantime.
    /// </summary>
    private static async Task<SetCanonicalResult> ExplainFailureAsync(
        IBlockStore store, SetCanonicalRequest request, BlockId[] blocks)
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
