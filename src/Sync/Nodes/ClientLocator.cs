using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Finds the stored block from which delivery to an execution client starts, or the reason that there is none.</summary>
internal sealed class ClientLocator(EngineDriverOptions options, ClientHeads heads, PayloadDeliveryCursor blocks)
{
    private CommonAncestorSearch? _search;
    private bool _isCheckedAgainstL1;
    private bool _hasTrustedHeads;   // a trusted source supplies the safe or finalized head
    private bool _isAheadSuspected;   // the client is ahead, or its blocks were just reorged out

    /// <summary>True while a search for the common ancestor is running.</summary>
    public bool IsSearching => _search is not null;

    /// <summary>The highest block that the last search needed and that the client has pruned, or null.</summary>
    public ulong? UnavailableHeight { get; private set; }

    /// <summary>True if delivery can start at a head that the tip path accepts, without any query.</summary>
    public bool CanSkip(NodeSyncTarget target) => !IsSearching && !NeedsL1Check(target);

    /// <summary>Returns the next step: the check against L1 if it is needed, then comparisons.</summary>
    public NodeStep Next(NodeSyncTarget target)
    {
        _hasTrustedHeads = target.Safe is not null || target.Finalized is not null;
        if (NeedsL1Check(target)) return new NodeStep.FindHeads(heads.Known!);
        _search ??= new CommonAncestorSearch(heads.Known!.Unsafe, options.Genesis);
        return _search.Next(target.Top.Number);
    }

    /// <summary>Records the highest block of the client that L1 supports.</summary>
    public void OnCheckedAgainstL1(BlockId supported)
    {
        _isCheckedAgainstL1 = true;
        if (supported != heads.Known!.Unsafe) _search = new CommonAncestorSearch(supported, options.Genesis);
    }

    /// <summary>Skips the check against L1, because the client has synced to a canonical block.</summary>
    public void SkipL1Check() => _isCheckedAgainstL1 = true;

    public void OnCompared(NodeStepResult.Compared compared) => _search!.OnCompared(compared.Theirs, compared.Ours);

    public void OnUnavailable(NodeStepResult.BlockUnavailable unavailable) => _search!.OnUnavailable(unavailable.Number);

    /// <summary>If the search is over, starts delivery at the common ancestor.</summary>
    /// <returns>The reason that delivery cannot start; null if it has started or the search is unfinished.</returns>
    public RetryStatus? Conclude(NodeStatus status)
    {
        if (_search is not { IsOver: true } search) return null;
        _search = null;
        UnavailableHeight = search.UnavailableHeight;
        if (UnavailableHeight is { } pruned) return DescribePruned(search, pruned, status);
        if (search.Found is not { } ancestor) return DescribeFailure(search);
        if (search.IsAhead && heads.Relation != HeadRelation.Left) return DescribeAhead(ancestor.Number, status);
        _isAheadSuspected = false;
        blocks.Begin(search, heads.Known!.Unsafe.Number);
        return blocks.IsFork && !_hasTrustedHeads ? ProtectFinalized(ancestor) : null;
    }

    /// <summary>Abandons the search.</summary>
    public void Reset() => _search = null;

    private static RetryStatus DescribeFailure(CommonAncestorSearch search)
    {
        if (search.HasLost) return new RetryStatus(NodeState.Starting, "The client has just lost blocks.");
        const string Text = "The client shares no block with this chain. Check whether it has another genesis.";
        return new RetryStatus(NodeState.Stopped, Text, NodeDriver.BackoffMax);
    }

    private bool NeedsL1Check(NodeSyncTarget target) =>
        options.ChecksHeads && !_isCheckedAgainstL1 && target is { Safe: null, Finalized: null };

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
