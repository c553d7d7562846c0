using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>In execution-layer mode, a client fetches its blocks from peers of its own, and only hears which one is the newest.
/// If that moves nothing, it ends, and the blocks are handed over.</summary>
/// <remarks>
/// A client that reports stages may be at work, and then it answers SYNCING to everything. Or it waits: op-reth calls itself
/// syncing after some starts until it has a new head. Only an answer tells these apart. So while neither stages nor head move, it
/// is offered the block after its head.
/// </remarks>
internal sealed class ElSyncTracker(EngineDriverOptions options)
{
    /// <summary>A client that neither has moved its head nor takes the next block is asked again after this time.</summary>
    public static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>What is near is handed over faster than a client finds peers.</summary>
    private static readonly TimeSpan NearGracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>A stage may stand still for so long, and a person need not know.</summary>
    private static readonly TimeSpan StageMax = TimeSpan.FromMinutes(15);

    /// <summary>After a try that moved nothing, the next one comes so much later.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromHours(1);

    private bool _hasBegun, _isForkchoiceSent, _isDue, _isStaged, _isMissing, _isReth;
    private BlockId? _pushing, _target;
    private (BlockId Head, string?) _seen;
    private Instant _movedAt, _pollAt, _offerAt, _notBefore;

    /// <summary>True while the client fetches blocks by itself.</summary>
    public bool IsOn { get; private set; }

    /// <summary>True if the last block was the one after its head, to see whether it takes that.</summary>
    public bool IsOffering { get; private set; }

    /// <summary>Payloads of blocks whose parent is missing are answered so, and that is as it should be.</summary>
    public static bool Accepts(NodeRpcResponse response) => response.Status is NodeStatusCode.Syncing or NodeStatusCode.Accepted;

    /// <summary>Takes the client's heads.</summary>
    public void OnHeads(NodeHeads heads, Instant now)
    {
        // The time runs from when it was told a head, and anew after each failure.
        if (IsOn && _target is null || _movedAt == default || _seen != (heads.Unsafe, heads.Progress)) _movedAt = now;
        (_seen, _pollAt, _isDue) = ((heads.Unsafe, heads.Progress), now + PollInterval, true);
        _isReth = heads.Client == ClientName.Reth;
        bool wasStaged = _isStaged;
        _isStaged = heads.Progress is not null;
        if (!IsOn) return;
        if (!_isStaged && now - _movedAt >= EngineDriverOptions.StuckAfter) (IsOn, _notBefore) = (false, now + RetryDelay);
        // it did not listen while it was at work
        else if (wasStaged && !_isStaged || heads.Unsafe == _target) _isForkchoiceSent = false;
    }

    /// <summary>Begins if the client is better off alone: if it is new, or far behind. As with op-node, op-geth does so only
    /// until it has finalized anything.</summary>
    public bool TryBegin(NodeHeads heads, BlockId top, Instant now)
    {
        if (options.Mode != NodeSyncMode.ExecutionLayer || IsOn || heads.Unsafe.Number >= top.Number) return false;
        bool isNew = heads.AreTagsKnown && !(heads.Finalized?.Number > options.Genesis);
        bool isFar = top.Number - heads.Unsafe.Number > options.SelfSyncMin && (isNew || heads.Client != ClientName.Geth);
        return (isFar || isNew && !_hasBegun) && TryBegin(now);
    }

    /// <summary>The client lacks blocks that it cannot be handed one by one. It may fetch them.</summary>
    public bool TryBegin(Instant now)
    {
        if (IsOn || options.Mode != NodeSyncMode.ExecutionLayer || now < _notBefore) return false;
        (IsOn, _hasBegun, _target, _movedAt, _isMissing) = (true, true, null, now, false);
        return true;
    }

    /// <summary>How it stands, for a person.</summary>
    public string Describe(Instant now)
    {
        TimeSpan stalledFor = now - _movedAt;
        string what = IsOn ? "It fetches blocks by itself, from peers of its own."
            : "It says that it is syncing by itself, and takes no blocks yet. It is offered the next one every few seconds.";
        string warning = _isStaged && stalledFor >= StageMax
            ? $" Its stages have not moved for {stalledFor.TotalMinutes:F0} minutes: look at its log, and whether it has peers."
            : "";
        return what + warning;
    }

    /// <summary>True if the client reports sync stages, and they have advanced recently.</summary>
    public bool IsAdvancing(Instant now) => _isStaged && now - _movedAt < StageMax;

    /// <summary>What to do next.</summary>
    public NodeStep Next(BlockId top, Instant now)
    {
        if (now >= _pollAt) return new NodeStep.Look();
        (ulong next, bool isNear) = (_seen.Head.Number + 1, top.Number <= _seen.Head.Number + options.SelfSyncMin);
        IsOffering = next <= top.Number && now >= _offerAt
            && now - _movedAt >= (isNear ? NearGracePeriod : EngineDriverOptions.StuckAfter);
        if (IsOffering)
        {
            (_offerAt, _notBefore) = (now + ResendInterval, now + RetryDelay);
            return _isMissing && _isReth
                ? new NodeStep.Choose(_seen.Head, null, null) : new NodeStep.Push(next, next, _seen.Head.Hash);
        }

        if (_isDue && _target != top)
        {
            _pushing = top;
            return new NodeStep.Push(top.Number, top.Number, Parent: null);
        }

        if (!_isForkchoiceSent && _target is { } target) return new NodeStep.Choose(target, null, null);
        return new NodeStep.Wait(_pollAt - now, WakesOnUpdate: false);
    }

    /// <summary>The newest payload was taken.</summary>
    public void OnPushed() => (_target, _isForkchoiceSent) = (_pushing, false);

    /// <summary>The block after its head is not stored here. Whether op-reth listens, its own head shows as well.</summary>
    public void OnMissing() => _isMissing = true;

    /// <summary>The client heard of its new head and does not have it yet.</summary>
    public void OnForkchoiceUpdated() => (_isForkchoiceSent, _isDue) = (true, false);

    /// <summary>It did not answer, or the chain has left the block: it hears of a new one.</summary>
    public void OnFailed() => (_target, _movedAt) = (null, default);

    /// <summary>It has all blocks, or gets them from here.</summary>
    public void End() => IsOn = false;
}
