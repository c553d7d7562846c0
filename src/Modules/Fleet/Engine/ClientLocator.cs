using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Decides whether delivery to an execution client may start at the result of a search, or why it may not.</summary>
internal sealed class ClientLocator(EngineDriverOptions options, ClientHeads heads)
{
    private bool _isCheckedAgainstL1;
    private bool _isAheadSuspected;   // the client is ahead, or its blocks were just reorged out

    /// <summary>True if the client's heads must be checked against L1 before the search.</summary>
    public bool NeedsL1Check(NodeSyncTarget target) => options.ChecksHeads && !_isCheckedAgainstL1 && !HasTrustedHeads(target);

    /// <summary>Records that L1 was consulted, or that the client has synced to a canonical block.</summary>
    public void EndL1Check() => _isCheckedAgainstL1 = true;

    /// <summary>Returns the reason that delivery cannot start after a finished search; null if it can.</summary>
    public RetryStatus? FindObstacle(
        CommonAncestorSearch search, NodeSyncTarget target, NodeStatus status, bool mayHaveOtherDriver)
    {
        const string NoSharedBlock = "The client shares no block with this chain. Check whether it has another genesis.";
        return search.Result! switch
        {
            AncestorSearchResult.Found found => CheckAncestor(search, found.Block, target, status, mayHaveOtherDriver),
            AncestorSearchResult.Pruned pruned => DescribePruned(search, pruned.Height, status),
            AncestorSearchResult.BlocksLost => new RetryStatus(NodeState.Starting, "The client has just lost blocks."),
            AncestorSearchResult.NoSharedBlock => new RetryStatus(NodeState.Stopped, NoSharedBlock, NodeDriver.BackoffMax),
        };
    }

    private RetryStatus? CheckAncestor(
        CommonAncestorSearch search, BlockId ancestor, NodeSyncTarget target, NodeStatus status, bool mayHaveOtherDriver)
    {
        if (search.IsAhead && heads.Relation != HeadRelation.Left) return DescribeAhead(ancestor.Number, status);
        _isAheadSuspected = false;
        if (search.NeedsReorg && mayHaveOtherDriver && ancestor.Number < target.UnconfirmedHeight)
        {
            const string Text = "The client is on another branch. It is reorged once a source or gossip confirms the stored one.";
            return RetryStatus.ForChain(NodeState.Waiting, Text, RetryStatus.UsualDelay);
        }

        return search.NeedsReorg && !HasTrustedHeads(target) ? ProtectFinalized(ancestor) : null;
    }

    private static bool HasTrustedHeads(NodeSyncTarget target) => target.Safe is not null || target.Finalized is not null;

    private RetryStatus DescribePruned(CommonAncestorSearch search, ulong height, NodeStatus status)
    {
        if (!search.IsFork && heads.Relation != HeadRelation.Left) return DescribeAhead(height, status);
        string text = $"The client is on another branch, which begins in the blocks that it has pruned (up to {height}). "
            + "Restore it from a snapshot.";
        return new RetryStatus(NodeState.Stopped, text, RetryStatus.RepairDelay);
    }

    private RetryStatus DescribeAhead(ulong top, NodeStatus status)
    {
        // The chain reached the client's head a moment ago. If it has reorged since, the next poll shows that.
        _isAheadSuspected = heads.Relation != HeadRelation.Unknown && !_isAheadSuspected;
        if (_isAheadSuspected) return RetryStatus.ForChain(status.State, status.Text, RetryStatus.ShortDelay);
        string text = $"The client is at block {heads.Known!.Unsafe.Number}, ahead of OpSync at {top}.";
        return RetryStatus.ForChain(NodeState.Ahead, text, RetryStatus.UsualDelay);
    }

    /// <summary>Without a trusted source the store may be wrong, so no client is reorged below its finalized block.</summary>
    private RetryStatus? ProtectFinalized(BlockId ancestor)
    {
        if (!heads.Known!.AreTagsKnown)
        {
            const string Text = "The client needs a reorg, which is postponed because the query for its finalized block fails.";
            return new RetryStatus(NodeState.Waiting, Text, RetryStatus.UsualDelay);
        }

        if (heads.Known.Finalized is not { } finalized || finalized.Number <= ancestor.Number) return null;
        string text = $"The client finalized block {finalized.Number}, which is not on the stored chain. "
            + "Configure a trusted source (chains[].source) to decide which branch is canonical.";
        return new RetryStatus(NodeState.Stopped, text, RetryStatus.UsualDelay);
    }
}
