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
    /// <summary>
    /// After a takeover, the client keeps a higher safe head for this long. The previous driver has its own view of the trusted
    /// source, which may be a few polls ahead, and proxyd bans a backend whose safe head falls.
    /// </summary>
    private static readonly TimeSpan TakeoverHold = TimeSpan.FromMinutes(1);

    /// <summary>Time for which new blocks take priority over an update of the safe and finalized heads.</summary>
    private static readonly TimeSpan TagDelayMax = TimeSpan.FromSeconds(10);

    private readonly SafeFinalizedTracker _safeFinalized = new();
    private NodeStep.UpdateForkchoice? _pending;
    private BlockId? _seen;
    private BlockId? _acceptedHead;
    private (BlockId? Safe, BlockId? Finalized) _tags;
    private (BlockId? Safe, BlockId? Finalized) _rejectedTags;
    private BlockId? _deadFinalized;   // a finalized block of the client that is not canonical
    private BlockId? _deadSafe;
    private BlockId? _acceptedSafe;    // the last safe block that this driver has set
    private Instant? _takenOverAt;     // since when this driver has a safe head for the client
    private Instant? _tagsCheckedAt;
    private bool _wereTagsKnown;
    private int _unmoved;

    /// <summary>The client's heads; null if unknown.</summary>
    public NodeHeads? Known { get; private set; }

    /// <summary>Relation of the client's head to the stored chain at the last poll.</summary>
    public HeadRelation Relation { get; private set; }

    /// <summary>The traits of the implementation that the last poll found.</summary>
    public ClientTraits Traits { get; private set; } = ClientTraits.Of(null);

    /// <summary>True if the last poll found the client on a branch that was reorged out.</summary>
    public bool IsReorgedOut => Relation is HeadRelation.Left or HeadRelation.Replaced;

    /// <summary>True if the client stores zero hashes and may have a tag that no poll has returned yet.</summary>
    public bool MayLoseTags =>
        Traits.ZeroHash == ZeroHashEffect.Stored && !_wereTagsKnown && (_tags.Safe is null || _tags.Finalized is null);

    /// <summary>The head of the last forkchoice update.</summary>
    public BlockId PendingHead => _pending!.Head;

    /// <summary>Returns a forkchoice update or the query that must precede it; null if the client is up to date.</summary>
    public NodeStep? Next(DriverState.Delivering state, NodeSyncTarget target, Instant now)
    {
        PayloadDeliveryCursor blocks = state.Blocks;
        BlockId head = blocks.Delivered;
        NodeHeads heads = Known!;
        bool isBatch = blocks.SinceForkchoice > 0;
        bool isCurrent = !isBatch && heads.Unsafe == head;
        if (target is { Safe: not null, IsSafeHeld: false }) _takenOverAt ??= now;

        // op-reth ignores the tags of an update to an ancestor of its head.
        bool mayCarryTags = isBatch || (isCurrent && state is DriverState.Following);
        HeadTags tags = Limit(_safeFinalized.TakeConfirmed(target), state, target, now);
        if (!mayCarryTags || !tags.Changes(heads)) tags = default;
        if (mayCarryTags && tags == default)
        {
            HeadTags wanted = Limit(HeadTags.UpTo(head, target), state, target, now);
            if (wanted.Changes(heads) && _safeFinalized.TryBeginConfirmation(head, wanted, isBatch, now))
            {
                return new NodeStep.Confirm(head, target) { ClientHead = state is DriverState.Reorging ? null : heads.Unsafe };
            }
        }

        _tagsCheckedAt = now;
        bool isUpToDate = isCurrent && !blocks.NeedsForkchoice && tags == default;
        return isUpToDate ? null : SetPending(new NodeStep.UpdateForkchoice(head, tags.Safe, tags.Finalized));
    }

    /// <summary>True if new blocks have kept the client so busy that <see cref="Next"/> must run between two of them.</summary>
    public bool AreTagsOverdue(Instant now)
    {
        _tagsCheckedAt ??= now;
        return now - _tagsCheckedAt >= TagDelayMax;
    }

    /// <summary>Records that another driver may have the client, so driving it again is a takeover.</summary>
    public void OnStandby()
    {
        _takenOverAt = null;
        _acceptedSafe = null;
        _tagsCheckedAt = null;
    }

    /// <summary>Drops the tags that would lower one that the client must keep.</summary>
    private HeadTags Limit(HeadTags tags, DriverState state, NodeSyncTarget target, Instant now)
    {
        bool isTakingOver = now - _takenOverAt < TakeoverHold;
        bool mayHaveHigherTags = (isTakingOver || target.IsSafeHeld) && !_wereTagsKnown;
        if (mayHaveHigherTags && Traits.ZeroHash != ZeroHashEffect.Stored) return default;

        tags = ApplyFinalizedFloor(tags);
        if (Known!.Safe is not { } own || tags.Safe is not { } safe) return tags;
        if (safe.Number >= own.Number || IsOffChain(own, state)) return tags;

        // Only the chain's safe head can lower a canonical one. A substitute for it, such as the finalized block, cannot.
        bool isHeld = target.IsSafeHeld || (isTakingOver && own != _acceptedSafe);
        return safe == target.Safe && !isHeld ? tags : tags with { Safe = null };
    }

    /// <summary>Drops the tags below the client's canonical finalized block, which a more recent driver may have set.</summary>
    private HeadTags ApplyFinalizedFloor(HeadTags tags)
    {
        if (Known!.Finalized is not { } floor || floor == _deadFinalized || floor.Number > Known.Unsafe.Number) return tags;
        if (tags.Safe?.Number < floor.Number) tags = tags with { Safe = null };
        if (tags.Finalized?.Number < floor.Number) tags = tags with { Finalized = null };
        return tags;
    }

    /// <summary>True if the client's safe block was reorged out, or the next update replaces it.</summary>
    private bool IsOffChain(BlockId safe, DriverState state)
    {
        bool isReplaced = state is DriverState.Reorging reorg && safe.Number > reorg.Blocks.ForkPoint?.Number;
        return isReplaced || safe == _deadSafe || safe.Number > Known!.Unsafe.Number;
    }

    /// <summary>
    /// Records the forkchoice update that is sent next. op-geth and op-reth ignore a zero hash. Nethermind stores it, and the
    /// Engine API allows that, so every other client is sent its own tags instead.
    /// </summary>
    public NodeStep.UpdateForkchoice SetPending(NodeStep.UpdateForkchoice heads)
    {
        bool sendsZeroHashes = Traits.ZeroHash == ZeroHashEffect.Ignored || _tags == _rejectedTags;
        BlockId? ownSafe = heads.Safe is null ? Keep(_tags.Safe) : null;
        BlockId? ownFinalized = heads.Finalized is null ? Keep(_tags.Finalized) : null;
        _pending = sendsZeroHashes ? heads : heads with { Own = (ownSafe, ownFinalized) };
        return _pending;

        BlockId? Keep(BlockId? tag) => tag?.Number <= heads.Head.Number && tag != _deadFinalized ? tag : null;
    }

    /// <inheritdoc cref="SafeFinalizedTracker.OnConfirmed"/>
    public void OnConfirmed(HeadTags tags) => _safeFinalized.OnConfirmed(tags);

    /// <summary>Records the result of a poll.</summary>
    /// <param name="blocks">The blocks delivered so far; null if delivery has not started.</param>
    public HeadsComparison OnHeads(NodeStepResult.HeadsReported polled, PayloadDeliveryCursor? blocks)
    {
        (NodeHeads heads, HeadRelation relation) = polled;
        _deadSafe = polled.IsSafeReorgedOut ? heads.Safe : null;
        if (polled.IsFinalizedReorgedOut) _deadFinalized = heads.Finalized;
        heads = RecordTags(heads);
        BlockId? expected = blocks is null ? null : Known?.Unsafe;
        BlockId? before = _seen;
        _seen = heads.Unsafe;
        Relation = relation;
        Traits = ClientTraits.Of(heads.Client);
        if (heads.Unsafe == expected)
        {
            Known = heads;
            if (HasAccepted) _unmoved = 0;
            return HeadsComparison.AsSent;
        }

        if (blocks?.ForkPoint is { } fork && expected == fork && IsReorgedOut)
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
        _acceptedSafe = sent.Safe ?? _acceptedSafe;
        if ((sent.Safe ?? sent.Finalized) is not null) _safeFinalized.OnAccepted();
        _tags = (sent.Safe ?? heads.Safe, sent.Finalized ?? heads.Finalized);
        Known = heads with { Unsafe = sent.Head, Safe = _tags.Safe, Finalized = _tags.Finalized };
        return isFirst;
    }

    /// <summary>Records that the client rejected the safe and finalized blocks.</summary>
    public void Refuse(Instant now)
    {
        if ((_pending!.Safe ?? _pending.Finalized) is not null) _safeFinalized.OnRejected(now);
        if (_pending.Own != default) _rejectedTags = _tags;
    }

    /// <summary>Marks the client's heads as unknown.</summary>
    public void Reset()
    {
        Known = null;
        _acceptedHead = null;
        _safeFinalized.Reset();
    }
}
