using Microsoft.Extensions.Logging;
using OpSync.Contracts.Ranges;
using OpSync.Sync.Chains;
using OpSync.Sync.Ranges;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Reads from the store what a chain's core needs for its ranges: anchors, disk space and stored blocks.</summary>
/// <param name="commit">Executes a decision.</param>
internal sealed class RangeOpener(
    ulong chainId, ChainCore core, ChainAnchors anchors, IBlockStores stores, NextRangeId nextId,
    Func<ChainDecision, Task> commit, TimeProvider time, ILogger log)
{
    public RangeTargetResolver Resolver { get; } = new(chainId, anchors, stores, time);

    /// <summary>Validates a post and selects its anchor. Cancels the range that it replaces.</summary>
    /// <returns>The request, or the result for a post that is refused.</returns>
    public async Task<(RangeRequest? Request, RangePostResult? Refusal)> PrepareAsync(RangePost post, ChainDecision decision)
    {
        if (post is { Kind: RangeKind.Posted, Anchor: null } && post.First <= post.Last
            && core.FindRepeated(new BlockRange(post.First, post.Last), post.LowerLink, post.Deadline, post.Caller) is { } open)
        {
            post = post with { Anchor = open.Target.Anchor.Block, AnchorRank = open.Target.Anchor.Rank };
            if (RangePostRules.CheckTarget(post, open.Target.Anchor) is null) return (post.ToRequest(open.Target), null);
        }

        (RangeTarget? target, string? refusal) = await Resolver.ResolveAsync(post);
        if (target is null)
            return (null, new RangePostResult(null, false, refusal) { LacksAnchor = refusal == RangeTargetResolver.NoAnchor });
        RangeRequest request = post.ToRequest(target);
        if (core.FindSame(request) is not null) return (request, null);
        if (core.FindReplaced(request) is { } previous)
            await commit(new ChainDecision { Commands = { new ChainCommand.Cancel(previous.Id) } });
        if (!request.Kind.Rules.IsForCaller) return (request, null);
        await CheckDiskAsync(decision);
        if (request.IsUnderQuota && core.Quota.Refusal is { } overQuota && !await IsStoredAsync(request.Target))
            return (null, new RangePostResult(null, false, overQuota));
        return (request, null);
    }

    /// <summary>Opens a range, or joins the same one.</summary>
    public RangePostResult Open(RangeRequest request, ChainDecision decision)
    {
        if (core.FindSame(request) is { } same)
        {
            core.Join(same, request, time.GetChainTime(), decision);
            return new RangePostResult(same.Id, true, null);
        }

        if (core.CheckPauses(request) is { } paused) return new RangePostResult(null, false, paused);
        return core.CheckCapacity(request.Kind, request.Caller) is { } full
            ? new RangePostResult(null, false, full) { IsTemporary = true }
            : new RangePostResult(core.Open(nextId(), request, time.GetChainTime(), decision).Id, false, null);
    }

    /// <summary>Decides whether callers' ranges wait for disk space. If the store does not respond, nothing changes.</summary>
    public async Task CheckDiskAsync(ChainDecision decision)
    {
        if (stores.Find(chainId) is not { } store) return;
        try
        {
            string? wait = await store.CheckCallerSpaceAsync(CancellationToken.None);
            decision.MustNotify |= core.Order.SetDiskWait(wait);
        }
        catch (IOException e)
        {
            SharedLog.CallFailed(log, "store", e);
        }
    }

    /// <summary>Checks whether the blocks of a failed range have been stored since.</summary>
    public async Task CheckFailureAsync(ChainDecision decision)
    {
        if (core.Failures.TakeNextToCheck() is not { } failure || stores.Find(chainId) is not { } store) return;
        BlockRange heights = new(failure.First, failure.Last);
        if (await store.GetRunsAsync(heights, TrustRank.Caller, CancellationToken.None) is [var run] && run.Range == heights)
            core.Failures.OnStored(failure.Id, decision);
    }

    /// <summary>Checks whether a range's anchor was reorged out.</summary>
    public async Task CheckAnchorAsync(OpenRange range, ChainDecision decision)
    {
        Anchor previous = range.Target.Anchor;
        if (previous.IsProof || !AnchorReorgRules.OnChecked(range, await anchors.IsCanonicalAsync(previous.Block))) return;
        RangePost post = new(range.Heights.First, range.Heights.Last, null, TrustRank.None, null, range.Priority);
        if (await anchors.ChooseAsync(post) is { } next && AnchorReorgRules.Replace(range, next, decision))
            Log.AnchorReplaced(log, range.Id, previous.Block, next.Block);
    }

    /// <summary>Continues or ends a range whose anchor was withdrawn. Call it once no block has that anchor's rank.</summary>
    public async Task ReplaceWithdrawnAnchorAsync(OpenRange range, ChainDecision decision)
    {
        if (range.Kind == RangeKind.Chunk)
        {
            decision.Commands.Add(new ChainCommand.Cancel(range.Id));   // its streams request it again
            return;
        }

        // A caller that has specified the anchor wants only its ancestors.
        ulong last = range.IsToHead ? RangePost.ToHead : range.Heights.Last;
        RangePost post = new(range.Heights.First, last, null, TrustRank.None, range.Target.LowerLink, range.Priority);
        RangeTarget? target = range.IsConfirmed ? (await Resolver.ResolveAsync(post)).Target : null;
        AnchorReorgRules.OnWithdrawn(range, target, decision);
    }

    /// <summary>Returns true if a range would fetch nothing.</summary>
    public async Task<bool> IsStoredAsync(RangeTarget target)
    {
        BlockRange heights = new(target.Range.First, target.Anchor.Number);
        return stores.Find(chainId) is { } store
            && await store.GetRunsAsync(heights, TrustRank.Caller, CancellationToken.None) is [var run]
            && run.Range == heights && run.LastHash == target.Anchor.Hash;
    }
}
