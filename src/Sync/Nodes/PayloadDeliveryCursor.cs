using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Which stored blocks an execution client gets next, from the highest one on that both have.</summary>
internal sealed class PayloadDeliveryCursor(EngineDriverOptions options)
{
    private ulong _known;        // it had the blocks up to here before
    private bool _isAssumed;     // nobody has seen that it shares the block where it goes on
    private int _first;          // blocks of another branch that it gets before it hears of a head there
    private bool _isOnStoredBranch;        // its head is on the stored branch
    private BlockId? _brokenAt;  // the last block on which the next stored one did not hang
    private ulong? _missing;     // the lowest block that it needs and that is not stored here

    /// <summary>The highest stored block that the client has; null if nobody knows.</summary>
    public BlockId? Delivered { get; private set; }

    /// <summary>True if it does not say whether it has the block where it goes on.</summary>
    public bool IsBlind { get; private set; }

    /// <summary>The highest block that both had when they were compared.</summary>
    public BlockId? CommonAncestor { get; private set; }

    /// <summary>True if the client had other blocks above that one.</summary>
    public bool IsFork { get; private set; }

    /// <summary>Blocks that it took since it heard of its head.</summary>
    public int SinceForkchoice { get; private set; }

    /// <summary>True if it is to hear of its head before it gets more.</summary>
    public bool NeedsForkchoice { get; set; }

    /// <summary>Times in a row that the next block hung on another one than the client has.</summary>
    public int Detached { get; private set; }

    /// <summary>True while the client goes over to another branch.</summary>
    public bool IsReorging => IsFork && !_isOnStoredBranch;

    /// <summary>Begins at a block that was found.</summary>
    /// <param name="common">How it was found.</param>
    /// <param name="newest">Height of the client's newest block.</param>
    public void Begin(CommonAncestorSearch common, ulong newest)
    {
        BlockId found = common.Found!.Value;
        (Delivered, CommonAncestor, IsFork) = (found, found, common.IsFork || common.IsAhead);
        (_isAssumed, IsBlind) = (common.IsAssumed, common.IsBlind);
        (_known, _isOnStoredBranch) = (IsFork ? found.Number : newest, false);

        // On another branch than that of its head a client is many times slower: one block there, and it goes over. Where both
        // part is not known in every case. Then the first blocks may be its own, and one above its head is not.
        _first = IsBlind && newest > found.Number ? (int)Math.Min(newest - found.Number + 1, int.MaxValue) : 1;
    }

    /// <summary>Begins at the client's head, which it fetched by itself.</summary>
    public void Begin(BlockId head) => (Delivered, _known) = (head, head.Number);

    /// <summary>The next blocks to hand over or to fetch; null if there are none, or if the client must hear of its head
    /// first.</summary>
    /// <param name="top">The highest stored block.</param>
    /// <param name="refused">Height of a block that the client called invalid, or null.</param>
    public NodeStep? Next(BlockId top, ulong? refused)
    {
        if (_missing is { } missing) return SinceForkchoice == 0 ? new NodeStep.Fetch(missing, top.Number) : null;

        int most = IsReorging ? _first : EngineDriverOptions.ForkchoiceInterval;
        BlockId delivered = Delivered!.Value;
        if (NeedsForkchoice || SinceForkchoice >= most) return null;
        ulong last = Math.Min(top.Number, delivered.Number + (ulong)(most - SinceForkchoice));
        if (refused > delivered.Number) last = Math.Min(last, refused.Value - 1);
        return last > delivered.Number ? new NodeStep.Push(delivered.Number + 1, last, delivered.Hash) : null;
    }

    /// <summary>Blocks were handed over.</summary>
    /// <returns>True if the client did not have them before.</returns>
    public bool OnPushed(NodeStepResult.Pushed pushed)
    {
        if (pushed.End == PushStopReason.Missing) _missing = (pushed.Last ?? Delivered)!.Value.Number + 1;
        if (pushed.Last is not { } last) return false;
        (Delivered, Detached) = (last, 0);
        if (last.Number <= _known) return false;
        SinceForkchoice += pushed.Count;
        return true;
    }

    /// <summary>The next stored block hangs on another one than the client has.</summary>
    /// <param name="isFirst">True if it is the first one that was to be handed over.</param>
    /// <returns>True if older blocks are fetched, to find out where both part. False if the client has to be compared
    /// anew.</returns>
    public bool TryLower(bool isFirst)
    {
        int before = Detached++;
        if (!isFirst || !_isAssumed)
        {
            // Twice at one block is no reorganisation. An older version has left two branches side by side, and a range down to
            // there has the chain mend that.
            bool isBroken = _brokenAt == Delivered;
            _brokenAt = Delivered;
            if (isBroken) _missing = Delivered!.Value.Number + 1;
            return isBroken;
        }

        // Its own is not stored here: each time, more of the stored chain is needed.
        ulong at = Delivered!.Value.Number;
        _missing = at - Math.Min(at - Math.Min(at, options.Genesis), (1UL << Math.Min(before, 20)) - 1);
        return true;
    }

    /// <summary>The client made the block its head.</summary>
    public void OnForkchoiceAccepted() => (SinceForkchoice, NeedsForkchoice, _isOnStoredBranch) = (0, false, true);

    /// <summary>It stays on its own branch all the same, until it gets a block that is no ancestor of its head.</summary>
    public void OnBranchKept() => _isOnStoredBranch = false;

    /// <summary>Nobody knows what the client has.</summary>
    public void Reset() =>
        (Delivered, CommonAncestor, IsFork, SinceForkchoice, NeedsForkchoice, _missing) = (null, null, false, 0, false, null);
}
