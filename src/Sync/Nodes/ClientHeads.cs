using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>How the heads of a client stand to what it was told last.</summary>
internal enum HeadsComparison
{
    /// <summary>They are as it was told.</summary>
    AsSent,

    /// <summary>It was told an ancestor of its head, and keeps a branch that the chain has left.</summary>
    Kept,

    /// <summary>They are others, or nobody knew them: it lost blocks, somebody else was there, or this is the first
    /// look.</summary>
    Changed,

    /// <summary>It called its new head valid, and stays at the old one, for the second time. An ancestor of its head is no new
    /// one: op-reth calls that valid too, and rightly stays.</summary>
    Unmoved,
}

/// <summary>The heads that an execution client has, as it said and was told since, and those that it hears of next.</summary>
internal sealed class ClientHeads
{
    private readonly SafeFinalizedTracker _safeFinalized = new();
    private NodeStep.Choose? _pending;
    private BlockId? _seen, _acceptedHead;
    private (BlockId Head, TrustRank Rank)? _ranked;   // the head at the last poll, if it was canonical
    private (BlockId? Safe, BlockId? Finalized) _tags, _rejectedTags;
    private int _unmoved;

    /// <summary>What it has; null if nobody knows.</summary>
    public NodeHeads? Known { get; private set; }

    /// <summary>What its newest block was to the stored chain at the last look.</summary>
    public HeadRelation Relation { get; private set; }

    /// <summary>The head that it heard of last.</summary>
    public BlockId PendingHead => _pending!.Head;

    /// <summary>The heads to tell, or what has to be known before; null if there is no news for the client.</summary>
    /// <param name="blocks">What it has taken.</param>
    /// <param name="tip">What the stored chain vouches for.</param>
    public NodeStep? Next(PayloadDeliveryCursor blocks, NodeSyncTarget tip, Instant now)
    {
        (BlockId taken, NodeHeads heads) = (blocks.Delivered!.Value, Known!);

        // A client that stays below the safe or finalized head gets its own head in their place.
        if (_ranked is var (head, rank) && head == taken)
        {
            NodeSyncTarget own = tip.At(head, rank);
            tip = tip with { Safe = own.Safe ?? tip.Safe, Finalized = own.Finalized ?? tip.Finalized };
        }

        bool isHead = blocks.SinceForkchoice == 0 && !blocks.NeedsForkchoice && heads.Unsafe == taken;
        if (isHead && !blocks.IsReorging && _safeFinalized.HeightToConfirm(taken, tip, now) is { } height)
            return new NodeStep.Confirm(taken, height);
        NodeStep.Choose desired = _safeFinalized.BuildForkchoice(taken, tip);

        // The finalized block substitutes for a safe head that is out of reach, but must not lower the client's own.
        if (desired.Safe != tip.Safe && desired.Safe?.Number < heads.Safe?.Number) desired = desired with { Safe = null };
        bool isKnown = (desired.Safe ?? heads.Safe, desired.Finalized ?? heads.Finalized) == (heads.Safe, heads.Finalized);
        return isHead && isKnown ? null : SetPending(desired);
    }

    /// <summary>
    /// Records the forkchoice update that is sent next. op-geth and op-reth ignore a zero hash. Nethermind stores it, and the
    /// Engine API allows that, so every other client is sent its own tags instead.
    /// </summary>
    public NodeStep.Choose SetPending(NodeStep.Choose heads) => _pending =
        Known?.Client is ClientName.Geth or ClientName.Reth || _tags == _rejectedTags ? heads
            : heads with { Own = (heads.Safe is null ? _tags.Safe : null, heads.Finalized is null ? _tags.Finalized : null) };

    /// <summary>Takes its block of the height that had to be known.</summary>
    public void OnConfirmation(BlockId? theirs, Instant now) => _safeFinalized.OnConfirmation(theirs, now);

    /// <summary>Takes what it says.</summary>
    /// <param name="blocks">What it has taken.</param>
    public HeadsComparison OnHeads(NodeStepResult.Looked polled, PayloadDeliveryCursor blocks)
    {
        (NodeHeads heads, HeadRelation relation) = polled;
        _ranked = polled.Rank is { } rank ? (heads.Unsafe, rank) : null;
        _tags = heads.AreTagsKnown
            ? (heads.Safe, heads.Finalized)
            : (heads.Safe ?? _tags.Safe, heads.Finalized ?? _tags.Finalized);
        heads = heads with { Safe = _tags.Safe, Finalized = _tags.Finalized };
        (BlockId? expected, BlockId? before) = (blocks.Delivered is null ? null : Known?.Unsafe, _seen);
        (_seen, Relation) = (heads.Unsafe, relation);
        if (heads.Unsafe == expected)
        {
            (Known, _unmoved) = (heads, 0);
            return HeadsComparison.AsSent;
        }

        if (blocks.IsFork && expected == blocks.CommonAncestor && relation is HeadRelation.Left or HeadRelation.Replaced)
        {
            _acceptedHead = null;
            return HeadsComparison.Kept;
        }

        bool isNew = _acceptedHead?.Number > heads.Unsafe.Number || relation != HeadRelation.Canonical;
        if (_acceptedHead is { } valid) _unmoved = isNew && valid != heads.Unsafe && heads.Unsafe == before ? _unmoved + 1 : 0;
        Reset();
        Known = heads;
        if (_unmoved < 2) return HeadsComparison.Changed;
        _unmoved = 1;
        return HeadsComparison.Unmoved;
    }

    /// <summary>True if it has called a head valid since it was looked at anew.</summary>
    public bool HasAccepted => _acceptedHead is not null;

    /// <summary>It called the heads valid.</summary>
    /// <returns>True if it did so for the first time: its head may stay where it was all the same.</returns>
    public bool Accept()
    {
        (bool isFirst, NodeHeads heads, NodeStep.Choose sent) = (_acceptedHead is null, Known!, _pending!);
        _acceptedHead = sent.Head;
        _tags = (sent.Safe ?? heads.Safe, sent.Finalized ?? heads.Finalized);
        Known = heads with { Unsafe = sent.Head, Safe = _tags.Safe, Finalized = _tags.Finalized };
        return isFirst;
    }

    /// <summary>It does not say which block it has at the height that had to be known.</summary>
    public void Assume() => _safeFinalized.Assume();

    /// <summary>It did not accept the safe and finalized blocks.</summary>
    public void Refuse(Instant now)
    {
        _safeFinalized.Refuse(now);
        if (_pending!.Own != default) _rejectedTags = _tags;
    }

    /// <summary>Nobody knows what it has.</summary>
    public void Reset()
    {
        (Known, _acceptedHead) = (null, null);
        _safeFinalized.Reset();
    }
}
