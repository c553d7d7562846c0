using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>How a client's polled heads compare with the last forkchoice update.</summary>
internal enum HeadsComparison
{
    /// <summary>The heads are as sent.</summary>
    AsSent,

    /// <summary>The client was sent an ancestor of its head, and keeps a branch that was reorged out.</summary>
    Kept,

    /// <summary>
    /// The heads differ or were unknown: the client lost blocks, has another driver, or was polled for the first time.
    /// </summary>
    Changed,

    /// <summary>
    /// For the second time, the client returned VALID for a new head but stayed at the old one. An ancestor of its head does not
    /// count, because op-reth correctly ignores it.
    /// </summary>
    Unmoved,
}

/// <summary>Tracks an execution client's heads and builds its next forkchoice update.</summary>
internal sealed class ClientHeads
{
    private readonly SafeFinalizedTracker _safeFinalized = new();
    private NodeStep.UpdateForkchoice? _pending;
    private BlockId? _seen;
    private BlockId? _acceptedHead;
    private (BlockId Head, TrustRank Rank, ulong? RunEnd)? _ranked;   // the head at the last poll, if it was canonical
    private (BlockId? Safe, BlockId? Finalized) _tags;
    private (BlockId? Safe, BlockId? Finalized) _rejectedTags;
    private BlockId? _deadFinalized;   // a finalized block of the client that is not canonical
    private bool _wereTagsKnown;
    private int _unmoved;

    /// <summary>The client's heads; null if unknown.</summary>
    public NodeHeads? Known { get; private set; }

    /// <summary>Relation of the client's head to the stored chain at the last poll.</summary>
    public HeadRelation Relation { get; private set; }

    /// <summary>True if the last poll found the client on a branch that was reorged out.</summary>
    public bool IsReorgedOut => Relation is HeadRelation.Left or HeadRelation.Replaced;

    /// <summary>The client's finalized block if the last poll found it canonical; otherwise null.</summary>
    public BlockId? CanonicalFinalized { get; private set; }

    /// <summary>True if the client stores zero hashes and may have a tag that no poll has returned yet.</summary>
    public bool MayLoseTags =>
        Known?.Client == ClientName.Nethermind && !_wereTagsKnown && (_tags.Safe is null || _tags.Finalized is null);

    /// <summary>The head of the last forkchoice update.</summary>
    public BlockId PendingHead => _pending!.Head;

    /// <summary>Returns a forkchoice update or the query that must precede it; null if the client is up to date.</summary>
    /// <param name="blocks">The blocks delivered so far.</param>
    /// <param name="tip">The sync target.</param>
    public NodeStep? Next(PayloadDeliveryCursor blocks, NodeSyncTarget tip, Instant now)
    {
        BlockId taken = blocks.Delivered!.Value;
        NodeHeads heads = Known!;

        tip = ApplyFinalizedFloor(LowerToHead(tip, taken));
        bool isHead = blocks.SinceForkchoice == 0 && !blocks.NeedsForkchoice && heads.Unsafe == taken;
        if (isHead && !blocks.IsReorging && _safeFinalized.HeightToConfirm(taken, tip, now) is { } height)
            return new NodeStep.Confirm(taken, height);
        NodeStep.UpdateForkchoice desired = _safeFinalized.BuildForkchoice(taken, tip);

        // The finalized block substitutes for a safe head that is out of reach, but must not lower the client's own.
        if (desired.Safe != tip.Safe && desired.Safe?.Number < heads.Safe?.Number) desired = desired with { Safe = null };
        bool isKnown = (desired.Safe ?? heads.Safe, desired.Finalized ?? heads.Finalized) == (heads.Safe, heads.Finalized);
        return isHead && isKnown ? null : SetPending(desired);
    }

    /// <summary>A client that stays below the safe or finalized head gets its own head in their place.</summary>
    private NodeSyncTarget LowerToHead(NodeSyncTarget tip, BlockId delivered)
    {
        if (_ranked is not var (head, rank, runEnd) || head != delivered) return tip;
        NodeSyncTarget own = tip.At(head, rank);

        // A safe head above a gap may be on another branch than the blocks that were marked safe before it.
        bool isLinked = rank == TrustRank.Finalized || tip.Safe?.Number <= runEnd;
        BlockId? safe = isLinked && tip.Safe?.Number <= tip.Top.Number ? own.Safe : null;
        return tip with { Safe = safe ?? tip.Safe, Finalized = own.Finalized ?? tip.Finalized };
    }

    /// <summary>
    /// Drops heads below the client's finalized block, which a more recent driver may have set. Only a non-canonical finalized
    /// block is lowered, and not in Nethermind, which would reject the whole update.
    /// </summary>
    private NodeSyncTarget ApplyFinalizedFloor(NodeSyncTarget tip)
    {
        if (Known!.Finalized is not { } floor) return tip;
        bool isOffChain = floor == _deadFinalized || floor.Number > Known.Unsafe.Number;
        if (isOffChain && Known.Client != ClientName.Nethermind) return tip;
        if (tip.Safe?.Number < floor.Number) tip = tip with { Safe = null };
        if (tip.Finalized?.Number < floor.Number) tip = tip with { Finalized = null };
        return tip;
    }

    /// <summary>
    /// Records the forkchoice update that is sent next. op-geth and op-reth ignore a zero hash. Nethermind stores it, and the
    /// Engine API allows that, so every other client is sent its own tags instead.
    /// </summary>
    public NodeStep.UpdateForkchoice SetPending(NodeStep.UpdateForkchoice heads)
    {
        bool sendsZeroHashes = Known?.Client is ClientName.Geth or ClientName.Reth || _tags == _rejectedTags;
        BlockId? ownSafe = heads.Safe is null ? Keep(_tags.Safe) : null;
        BlockId? ownFinalized = heads.Finalized is null ? Keep(_tags.Finalized) : null;
        _pending = sendsZeroHashes ? heads : heads with { Own = (ownSafe, ownFinalized) };
        return _pending;

        BlockId? Keep(BlockId? tag) => tag?.Number <= heads.Head.Number && tag != _deadFinalized ? tag : null;
    }

    /// <summary>Records the client's block at the height to confirm.</summary>
    public void OnConfirmation(BlockId? theirs, Instant now) => _safeFinalized.OnConfirmation(theirs, now);

    /// <summary>Records the result of a poll.</summary>
    /// <param name="blocks">The blocks delivered so far.</param>
    public HeadsComparison OnHeads(NodeStepResult.HeadsReported polled, PayloadDeliveryCursor blocks)
    {
        (NodeHeads heads, HeadRelation relation) = polled;
        _ranked = polled.Rank is { } rank ? (heads.Unsafe, rank, polled.RunEnd) : null;
        CanonicalFinalized = polled.IsFinalizedCanonical ? heads.Finalized : null;
        if (polled.IsFinalizedReorgedOut) _deadFinalized = heads.Finalized;
        heads = RecordTags(heads);
        BlockId? expected = blocks.Delivered is null ? null : Known?.Unsafe;
        BlockId? before = _seen;
        _seen = heads.Unsafe;
        Relation = relation;
        if (heads.Unsafe == expected)
        {
            Known = heads;
            if (HasAccepted) _unmoved = 0;
            return HeadsComparison.AsSent;
        }

        if (blocks.IsFork && expected == blocks.CommonAncestor && IsReorgedOut)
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

    /// <summary>Records the polled tags, and returns the heads with the previous tag in place of a failed query.</summary>
    private NodeHeads RecordTags(NodeHeads heads)
    {
        _wereTagsKnown |= heads.AreTagsKnown;
        _tags = heads.AreTagsKnown
            ? (heads.Safe, heads.Finalized)
            : (heads.Safe ?? _tags.Safe, heads.Finalized ?? _tags.Finalized);
        return heads with { Safe = _tags.Safe, Finalized = _tags.Finalized };
    }

    /// <summary>True if the client has accepted a forkchoice update since the last reset.</summary>
    public bool HasAccepted => _acceptedHead is not null;

    /// <summary>Records that the client accepted the pending forkchoice update.</summary>
    /// <returns>True for the first one since a reset, after which its head must be polled: it may not have moved.</returns>
    public bool Accept()
    {
        bool isFirst = _acceptedHead is null;
        NodeHeads heads = Known!;
        NodeStep.UpdateForkchoice sent = _pending!;
        _acceptedHead = sent.Head;
        _tags = (sent.Safe ?? heads.Safe, sent.Finalized ?? heads.Finalized);
        Known = heads with { Unsafe = sent.Head, Safe = _tags.Safe, Finalized = _tags.Finalized };
        return isFirst;
    }

    /// <summary>Records that the client cannot report its block at the height to confirm.</summary>
    public void Assume() => _safeFinalized.Assume();

    /// <summary>Records that the client rejected the safe and finalized blocks.</summary>
    public void Refuse(Instant now)
    {
        _safeFinalized.Refuse(now);
        if (_pending!.Own != default) _rejectedTags = _tags;
    }

    /// <summary>Marks the client's heads as unknown.</summary>
    public void Reset()
    {
        Known = null;
        _acceptedHead = null;
        _safeFinalized.Reset();
    }
}
