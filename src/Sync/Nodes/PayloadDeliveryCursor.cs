using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Selects the stored blocks to send to an execution client next, starting from the common ancestor.</summary>
internal sealed class PayloadDeliveryCursor(EngineDriverOptions options)
{
    private ulong _known;        // the client already had the blocks up to this height
    private bool _isAssumed;     // the common ancestor is unverified
    private bool _isOnStoredBranch;   // the client's head is on the stored branch
    private BlockId? _brokenAt;  // the last block that was not the parent of the next stored one
    private ulong? _missing;     // the lowest block that the client needs and that is not stored
    private TimeSpan _executionTime;   // of the blocks since the last forkchoice update

    /// <summary>The highest stored block that the client has; null if unknown.</summary>
    public BlockId? Delivered { get; private set; }

    /// <summary>The common ancestor of the client's chain and the stored chain at the last comparison.</summary>
    public BlockId? CommonAncestor { get; private set; }

    /// <summary>True if the client diverged from the stored chain above the common ancestor.</summary>
    public bool IsFork { get; private set; }

    /// <summary>Number of blocks accepted since the last forkchoice update.</summary>
    public int SinceForkchoice { get; private set; }

    /// <summary>True if a forkchoice update must precede the next payload.</summary>
    public bool NeedsForkchoice { get; set; }

    /// <summary>Number of consecutive times that the next block's parent was not the client's block.</summary>
    public int Detached { get; private set; }

    /// <summary>True while the client is switching to another branch.</summary>
    public bool IsReorging => IsFork && !_isOnStoredBranch;

    /// <summary>True if the client has accepted a block that it did not have when delivery started.</summary>
    public bool HasNewBlocks => Delivered?.Number > _known;

    /// <summary>True if the client keeps blocks that were reorged out until it gets new ones.</summary>
    public bool KeepsOldBranch { get; private set; }

    /// <summary>True if no further payload may be sent before a forkchoice update.</summary>
    public bool IsForkchoiceDue => NeedsForkchoice || SinceForkchoice >= BatchMax
        || (!IsReorging && _executionTime >= EngineDriverOptions.ForkchoiceDelayMax);

    /// <summary>A client executes side-branch blocks many times slower, so it switches after the first one.</summary>
    private int BatchMax => IsReorging ? 1 : EngineDriverOptions.ForkchoiceInterval;

    /// <summary>Starts delivery at the common ancestor.</summary>
    /// <param name="common">The search that found it.</param>
    /// <param name="newest">Height of the client's latest block.</param>
    public void Begin(CommonAncestorSearch common, ulong newest)
    {
        (BlockId found, _isAssumed) = (AncestorSearchResult.Found)common.Result!;
        Delivered = found;
        CommonAncestor = found;
        IsFork = common.IsFork || common.IsAhead;
        _known = IsFork ? found.Number : newest;
        _isOnStoredBranch = false;
    }

    /// <summary>Starts delivery at the client's head, after execution-layer sync or on the tip path.</summary>
    public void Begin(BlockId head)
    {
        Delivered = head;
        _known = head.Number;
        _isAssumed = false;
    }

    /// <summary>
    /// Returns the next blocks to send or backfill; null if there are none or a forkchoice update must come first.
    /// </summary>
    /// <param name="top">The highest stored block.</param>
    /// <param name="refused">Height of a block that the client rejected, or null.</param>
    public NodeStep? Next(BlockId top, ulong? refused)
    {
        if (_missing is { } missing) return SinceForkchoice == 0 ? new NodeStep.Fetch(missing, top.Number) : null;

        if (IsForkchoiceDue) return null;
        BlockId delivered = Delivered!.Value;
        int count = BatchMax - SinceForkchoice;
        ulong last = Math.Min(top.Number, delivered.Number + (ulong)count);
        if (refused > delivered.Number) last = Math.Min(last, refused.Value - 1);
        return last > delivered.Number ? new NodeStep.Push(delivered.Number + 1, last, delivered.Hash) : null;
    }

    /// <summary>Records sent payloads.</summary>
    /// <returns>True if the client did not have them before.</returns>
    public bool OnPushed(NodeStepResult.Pushed pushed)
    {
        if (pushed.End == PushStopReason.Missing) _missing = (pushed.Last ?? Delivered)!.Value.Number + 1;
        if (pushed.Last is not { } last) return false;
        Delivered = last;
        if (_missing <= last.Number) _missing = null;   // the tip path has supplied it
        KeepsOldBranch = false;
        Detached = 0;
        if (last.Number <= _known) return false;
        SinceForkchoice += pushed.Count;
        _executionTime += pushed.ExecutionTime;
        return true;
    }

    /// <summary>Handles a stored block whose parent is not the client's block.</summary>
    /// <param name="isFirst">True if it was the first block of the batch.</param>
    /// <returns>True if older blocks are backfilled to find the common ancestor; false if the search must be repeated.</returns>
    public bool TryLower(bool isFirst)
    {
        int before = Detached++;
        if (!isFirst || !_isAssumed)
        {
            // Twice at the same block is not a reorg: an older release left two branches adjacent in the index. A backfill down
            // to that block repairs it.
            bool isBroken = _brokenAt == Delivered;
            _brokenAt = Delivered;
            if (isBroken) _missing = Delivered!.Value.Number + 1;
            return isBroken;
        }

        // The client's block is not stored here, so backfill further down each time.
        ulong at = Delivered!.Value.Number;
        _missing = at - Math.Min(at - Math.Min(at, options.Genesis), (1UL << Math.Min(before, 20)) - 1);
        return true;
    }

    /// <summary>Records that the client accepted the forkchoice update.</summary>
    public void OnForkchoiceAccepted()
    {
        SinceForkchoice = 0;
        NeedsForkchoice = false;
        _isOnStoredBranch = true;
        _executionTime = default;
    }

    /// <summary>Records that the client stays on its branch until it gets a block that is not an ancestor of its head.</summary>
    public void OnBranchKept()
    {
        _isOnStoredBranch = false;
        KeepsOldBranch = true;
    }

    /// <summary>Marks the client's position as unknown.</summary>
    public void Reset()
    {
        Delivered = null;
        CommonAncestor = null;
        IsFork = false;
        KeepsOldBranch = false;
        SinceForkchoice = 0;
        NeedsForkchoice = false;
        _missing = null;
        _executionTime = default;
    }
}
