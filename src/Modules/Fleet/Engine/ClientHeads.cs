using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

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

/// <summary>Tracks an execution client's heads, as polled or as accepted since.</summary>
internal sealed class ClientHeads
{
    /// <summary>A client that fails in every long batch must still advance, so its lost tags are then lowered.</summary>
    private const int RestoreAttemptsMax = 3;

    private BlockId? _seen;
    private BlockId? _stuckAt;
    private BlockId? _acceptedHead;
    private BlockId? _seenBelowTag;   // the head at the last poll, if a tag was above it
    private int _abandonedBatches;   // since the last accepted update
    private int _unmoved;   // consecutive accepted updates after which the head had not moved

    /// <summary>The client's heads; null if unknown.</summary>
    public NodeHeads? Known { get; private set; }

    /// <summary>The client's last known tags. They outlast a reset, and a query that fails.</summary>
    public HeadTags Tags { get; private set; }

    /// <summary>True once a poll has returned both tags.</summary>
    public bool WereTagsKnown { get; private set; }

    /// <summary>The client's safe block if the last poll found it non-canonical; otherwise null.</summary>
    public BlockId? DeadSafe { get; private set; }

    /// <summary>A finalized block of the client that is not canonical, or null.</summary>
    public BlockId? DeadFinalized { get; private set; }

    /// <summary>Relation of the client's head to the stored chain at the last poll.</summary>
    public HeadRelation Relation { get; private set; }

    /// <summary>The traits of the implementation that the last poll found.</summary>
    public ClientTraits Traits { get; private set; } = ClientTraits.Of(null);

    /// <summary>True if the last poll found the client on a branch that was reorged out.</summary>
    public bool IsReorgedOut => Relation is HeadRelation.Left or HeadRelation.Replaced;

    /// <summary>True if the client took another driver's tags but ignores new heads, as op-geth can after a crash.</summary>
    public bool IsStuckBelowSafeHead => Known?.Safe is { } safe && safe != DeadSafe && safe.Number > _stuckAt?.Number;

    /// <summary>True if a tag that is not known to be dead is above the client's head.</summary>
    public bool HasTagAboveHead => FindTagAboveHead(ulong.MaxValue) is not null;

    /// <summary>Height of the highest lost tag whose block the next batch can restore, or null.</summary>
    public ulong? RestorableTag => IsStuckBelowSafeHead || _abandonedBatches >= RestoreAttemptsMax
        ? null
        : FindTagAboveHead(EngineDriverOptions.RestoringBatchMax);

    /// <summary>True if the last two polls found the same head with a tag above it.</summary>
    /// <remarks>One poll is no proof: it reads the tags after the head, which can rise meanwhile.</remarks>
    public bool HasLostTaggedBlock { get; private set; }

    /// <summary>True if the client stores zero hashes and may have a tag that no poll has returned yet.</summary>
    public bool MayLoseTags =>
        Traits.ZeroHash == ZeroHashEffect.Stored && !WereTagsKnown && (Tags.Safe is null || Tags.Finalized is null);

    /// <summary>True if the client has accepted a forkchoice update since the last reset.</summary>
    public bool HasAccepted => _acceptedHead is not null;

    /// <summary>True if the client's safe block was reorged out, or is above its blocks.</summary>
    public bool IsSafeOffChain(DriverState state) =>
        Known?.Safe is { } safe && (safe == DeadSafe || safe.Number > HeightIn(state));

    /// <summary>Height of the client's finalized block; null if it has none, or if it is not on the client's chain.</summary>
    public ulong? FindFinalizedFloor(DriverState state) =>
        Known?.Finalized is { } own && own != DeadFinalized && own.Number <= HeightIn(state) ? own.Number : null;

    /// <summary>Records a poll. If the head is not the expected one, the last accepted update no longer counts.</summary>
    /// <param name="blocks">The blocks delivered so far; null if delivery has not started.</param>
    public HeadsComparison OnHeads(NodeStepResult.HeadsReported polled, PayloadDeliveryCursor? blocks)
    {
        (NodeHeads heads, HeadRelation relation) = polled;
        DeadSafe = polled.IsSafeReorgedOut ? heads.Safe : null;
        if (polled.IsFinalizedReorgedOut) DeadFinalized = heads.Finalized;
        heads = RecordTags(heads);
        BlockId? expected = blocks is null ? null : Known?.Unsafe;
        BlockId? before = _seen;
        _seen = heads.Unsafe;
        if (_seen != before) _stuckAt = null;
        Relation = relation;
        Traits = ClientTraits.Of(heads.Client);
        if (heads.Unsafe == expected)
        {
            Record(heads);
            if (HasAccepted) _unmoved = 0;
            return HeadsComparison.AsSent;
        }

        if (blocks?.ForkPoint is { } fork && expected == fork && IsReorgedOut)
        {
            _acceptedHead = null;
            return HeadsComparison.Kept;
        }

        if (HasAccepted) CountIgnoredUpdate(heads.Unsafe, before);
        Reset();
        Record(heads);
        if (_unmoved < 2) return HeadsComparison.Changed;
        _unmoved = 1;
        return HeadsComparison.Unmoved;
    }

    /// <summary>Records that the client accepted a forkchoice update.</summary>
    public void OnAccepted(NodeStep.UpdateForkchoice sent)
    {
        NodeHeads heads = Known!;
        _acceptedHead = sent.Head;
        _abandonedBatches = 0;
        Tags = new HeadTags(sent.Tags.Safe ?? heads.Safe, sent.Tags.Finalized ?? heads.Finalized);
        Known = heads with { Unsafe = sent.Head, Safe = Tags.Safe, Finalized = Tags.Finalized };
    }

    /// <summary>Records that a batch ended without its forkchoice update.</summary>
    public void OnBatchAbandoned() => _abandonedBatches++;

    /// <summary>Marks the client's heads as unknown.</summary>
    public void Reset()
    {
        Known = null;
        _acceptedHead = null;
    }

    /// <summary>Returns the height up to which the client has its head's branch, including the current batch.</summary>
    private ulong HeightIn(DriverState state) =>
        Math.Max(Known!.Unsafe.Number, (state as DriverState.Following)?.Blocks.Delivered.Number ?? 0);

    private ulong? FindTagAboveHead(ulong distanceMax)
    {
        if (Known is not { AreTagsKnown: true, Unsafe.Number: var head } known) return null;
        ulong highest = Math.Max(HeightOf(known.Safe, DeadSafe), HeightOf(known.Finalized, DeadFinalized));
        return highest > head ? highest : null;

        ulong HeightOf(BlockId? tag, BlockId? dead) =>
            tag is { Number: var height } && tag != dead && height > head && height - head <= distanceMax ? height : 0;
    }

    private void Record(NodeHeads heads)
    {
        Known = heads;
        HasLostTaggedBlock = HasTagAboveHead && _seenBelowTag == heads.Unsafe;
        _seenBelowTag = HasTagAboveHead ? heads.Unsafe : null;
    }

    /// <param name="before">The head at the previous poll.</param>
    private void CountIgnoredUpdate(BlockId head, BlockId? before)
    {
        bool isNew = _acceptedHead?.Number > head.Number || Relation != HeadRelation.Canonical;
        bool hasIgnoredUpdate = isNew && _acceptedHead != head && head == before;
        _unmoved = hasIgnoredUpdate ? _unmoved + 1 : 0;
        if (hasIgnoredUpdate) _stuckAt = head;
    }

    /// <summary>Records the polled tags, and returns the heads with the previous tag in place of a failed query.</summary>
    private NodeHeads RecordTags(NodeHeads heads)
    {
        WereTagsKnown |= heads.AreTagsKnown;
        Tags = heads.AreTagsKnown
            ? new HeadTags(heads.Safe, heads.Finalized)
            : new HeadTags(heads.Safe ?? Tags.Safe, heads.Finalized ?? Tags.Finalized);
        return heads with { Safe = Tags.Safe, Finalized = Tags.Finalized };
    }
}
