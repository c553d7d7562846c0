using OpSync.Codec.Primitives;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Undoes the effects of withdrawn anchors in the background, one anchor at a time.</summary>
/// <remarks>
/// <code>
/// stop its ranges ──► lower its ranks ──► forget it ──► the review gives those ranges another anchor, or ends them
/// </code>
/// An anchor stays in the document until its ranks are lowered, and every step can be repeated, so a crash loses nothing.
/// </remarks>
/// <param name="store">Blocks of the chain, or null if this silo does not serve it.</param>
/// <param name="commit">Executes a decision.</param>
internal sealed class AnchorWithdrawer(
    ChainDocument document, ChainCore core, ChainAnchors anchors, IBlockStore? store, Func<ChainDecision, Task> commit,
    TimeProvider time)
{
    /// <summary>Time for which a stopped range may still store the blocks that it had requested.</summary>
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5);

    private const int AncestorsMax = 256;

    private Task _running = Task.CompletedTask;

    /// <summary>Starts the next withdrawal, or repeats one that has failed.</summary>
    /// <returns>The withdrawal that is running.</returns>
    public Task ContinueAsync(Action<Exception> failed)
    {
        if (!_running.IsCompleted) return _running;
        if (_running.IsFaulted) failed(_running.Exception);
        return _running = store is not null && document.Withdrawn is [var next, ..] ? RunAsync(store, next) : Task.CompletedTask;
    }

    private async Task RunAsync(IBlockStore blocks, ChainDocument.AnchorEntry entry)
    {
        bool hasRanges = await StopRangesAsync(blocks, entry.ToAnchor());
        await LowerAsync(blocks, entry);

        // Until now, a new range could select one of the anchor's blocks as its own anchor.
        hasRanges |= await StopRangesAsync(blocks, entry.ToAnchor());
        if (hasRanges)
        {
            await Task.Delay(DrainTime, time);
            await LowerAsync(blocks, entry);
        }

        anchors.Forget(entry);
        await commit(new ChainDecision { MustWrite = true });
    }

    /// <summary>Stops the callers' ranges that would store more blocks with the anchor's rank.</summary>
    /// <returns>True if there are any.</returns>
    private async Task<bool> StopRangesAsync(IBlockStore blocks, Anchor withdrawn)
    {
        ChainDecision decision = new() { MustWrite = true };
        foreach (OpenRange range in core.State.Ranges.FindAll(static r => r.Rules.IsForCaller && !r.IsAnchorWithdrawn))
        {
            Anchor own = range.Target.Anchor;
            bool isSame = own.Block == withdrawn.Block && own.IsChainRank && own.Rank <= withdrawn.Rank;
            bool mayBeSelected = range.IsConfirmed && own.Rank == withdrawn.Rank;
            range.IsAnchorWithdrawn = isSame || (mayBeSelected && await blocks.LinksAsync(own.Block, withdrawn.Block));
            decision.MustNotify |= range.IsAnchorWithdrawn;
        }

        bool hasRanges = core.State.Ranges.Exists(static r => r.IsAnchorWithdrawn);
        await commit(decision);
        return hasRanges;
    }

    private async Task LowerAsync(IBlockStore blocks, ChainDocument.AnchorEntry entry)
    {
        Anchor anchor = entry.ToAnchor();
        BlockRange below = new(0, anchor.Number);
        if (anchor.IsProof || await blocks.GetRunsAsync(below, TrustRank.Caller, CancellationToken.None) is not [.., var run])
            return;
        if (new BlockId(run.Range.Last, run.LastHash) != anchor.Block) return;

        List<RankSupport> supports = await FindSupportsAsync(blocks, entry, run.Range);
        foreach ((BlockRange heights, TrustRank rank) in RankSupport.FindLowered(run.Range, anchor.Rank, supports))
        {
            await blocks.LowerRankAsync(heights, rank, CancellationToken.None);
            anchors.OnLowered(heights.First);
        }
    }

    /// <param name="run">The linked blocks that end with the anchor's.</param>
    private async Task<List<RankSupport>> FindSupportsAsync(IBlockStore blocks, ChainDocument.AnchorEntry entry, BlockRange run)
    {
        // If the former ranks were not recorded, any of the blocks may have been signed.
        List<RankSupport> supports = [];
        if (entry.FormerRanks is null || await blocks.GetAsync(entry.Hash, CancellationToken.None) is { Signature: not null })
            supports.Add(new RankSupport(run.Last, TrustRank.Signed));

        foreach (ChainDocument.FormerRank former in entry.FormerRanks ?? [])
        {
            if (await FindCanonicalAncestorAsync(blocks, new BlockId(former.Number, former.Hash)) is { } number)
                supports.Add(new RankSupport(number, former.Rank));
        }

        if (await blocks.GetCanonicalAsync(run.Last + 1, CancellationToken.None) is { Rank: >= TrustRank.Signed } child
            && await blocks.LinksAsync(entry.ToAnchor().Block, new BlockId(child.Number, child.Hash)))
        {
            supports.Add(new RankSupport(run.Last, child.Rank));
        }

        // The anchor cannot have given a higher rank than its own.
        if (await blocks.GetRunsAsync(run, entry.Rank + 1, CancellationToken.None) is [.., var higher])
            supports.Add(new RankSupport(higher.Range.Last, entry.Rank));

        foreach (Anchor other in anchors.HighestFirst.Where(a => run.Contains(a.Number)))
        {
            if (await blocks.GetCanonicalAsync(other.Number, CancellationToken.None) is { } stored && stored.Hash == other.Hash)
                supports.Add(new RankSupport(other.Number, other.Rank));
        }

        return supports;
    }

    /// <summary>Returns a block's height or, if another branch has replaced it, that of the common ancestor; or null.</summary>
    private static async Task<ulong?> FindCanonicalAncestorAsync(IBlockStore blocks, BlockId block)
    {
        Queue<Hash32> ancestors = [];
        while ((await blocks.GetCanonicalAsync(block.Number, CancellationToken.None))?.Hash != block.Hash)
        {
            if (ancestors.Count == 0)
                ancestors = new Queue<Hash32>(await blocks.ReadAncestorsAsync(block, AncestorsMax, CancellationToken.None));
            if (!ancestors.TryDequeue(out Hash32 parent)) return null;
            block = new BlockId(block.Number - 1, parent);
        }

        return block.Number;
    }
}
