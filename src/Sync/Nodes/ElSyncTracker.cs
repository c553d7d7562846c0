using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>
/// Tracks execution-layer (EL) sync, in which a client is sent only the tip and downloads blocks from its own peers. If that
/// makes no progress, OpSync sends the blocks instead.
/// </summary>
/// <remarks>
/// A client that reports stages may be working, in which case it returns SYNCING to everything. It may also be idle: after some
/// starts, op-reth reports syncing until it has a new head. To distinguish the two, the block after its head is sent while
/// neither stages nor head advance.
/// </remarks>
internal sealed class ElSyncTracker(EngineDriverOptions options)
{
    /// <summary>Retry interval for a client that neither advances nor accepts the next block.</summary>
    public static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>Grace period near the tip, where sending the blocks is faster than the client finding peers.</summary>
    private static readonly TimeSpan NearGracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>How long a stage may stall before the status warns.</summary>
    private static readonly TimeSpan StageMax = TimeSpan.FromMinutes(15);

    /// <summary>Delay before EL sync is attempted again after it made no progress.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromHours(1);

    private bool _hasBegun;
    private bool _isForkchoiceSent;
    private bool _isDue;
    private bool _isStaged;
    private bool _isMissing;
    private ClientTraits _traits = ClientTraits.Of(null);
    private bool _isReorgedOut;
    private BlockId? _pushing;
    private BlockId? _target;
    private (BlockId Head, string?) _seen;
    private Instant _movedAt;
    private Instant _pollAt;
    private Instant _offerAt;
    private Instant _notBefore;

    /// <summary>True during EL sync.</summary>
    public bool IsOn { get; private set; }

    /// <summary>True if the last payload was the block after the client's head, sent as a test.</summary>
    public bool IsOffering { get; private set; }

    /// <summary>Returns true for the expected responses to a payload whose parent is missing.</summary>
    public static bool Accepts(NodeRpcResponse response) => response.Status is NodeStatusCode.Syncing or NodeStatusCode.Accepted;

    /// <summary>Records the client's polled heads.</summary>
    public void OnHeads(NodeHeads heads, HeadRelation relation, Instant now)
    {
        // The stall timer starts when a target is sent, and restarts after each failure.
        if ((IsOn && _target is null) || _movedAt == default || _seen != (heads.Unsafe, heads.Progress)) _movedAt = now;
        _seen = (heads.Unsafe, heads.Progress);
        _pollAt = now + PollInterval;
        _isDue = true;
        _traits = ClientTraits.Of(heads.Client);
        _isReorgedOut = relation is HeadRelation.Replaced or HeadRelation.Left;
        bool wasStaged = _isStaged;
        _isStaged = heads.Progress is not null;
        if (!IsOn) return;
        if (!_isStaged && now - _movedAt >= EngineDriverOptions.StuckAfter)
        {
            IsOn = false;
            _notBefore = now + RetryDelay;
        }
        // The client ignores forkchoice updates while it runs its stages.
        else if ((wasStaged && !_isStaged) || heads.Unsafe == _target)
        {
            _isForkchoiceSent = false;
        }
    }

    /// <summary>
    /// Starts EL sync if the client is new or far behind. As with op-node, op-geth qualifies only until it has finalized a block.
    /// </summary>
    public bool TryBegin(NodeHeads heads, BlockId top, Instant now)
    {
        if (options.Mode != NodeSyncMode.ExecutionLayer || IsOn || heads.Unsafe.Number >= top.Number) return false;
        bool isNew = heads.AreTagsKnown && !(heads.Finalized?.Number > options.Genesis);
        bool isFar = top.Number - heads.Unsafe.Number > options.SelfSyncMin && (isNew || !_traits.ElSyncsOnlyIfNew);
        return (isFar || (isNew && !_hasBegun)) && TryBegin(now);
    }

    /// <summary>Starts EL sync, if allowed, for a client that is missing blocks that cannot be sent to it.</summary>
    public bool TryBegin(Instant now)
    {
        if (IsOn || options.Mode != NodeSyncMode.ExecutionLayer || now < _notBefore) return false;
        IsOn = true;
        _hasBegun = true;
        _target = null;
        _movedAt = now;
        _isMissing = false;
        return true;
    }

    /// <summary>Returns a human-readable status.</summary>
    public string Describe(Instant now)
    {
        TimeSpan stalledFor = now - _movedAt;
        string what = IsOn ? "The client is syncing from its own peers (execution-layer sync)."
            : "The client reports that it is syncing and accepts no blocks yet. OpSync retries every few seconds.";
        string warning = _isStaged && stalledFor >= StageMax
            ? $" Its sync stages have not moved for {stalledFor.TotalMinutes:F0} minutes. Check its log and its peers."
            : "";
        return what + warning;
    }

    /// <summary>True if the client reports sync stages, and they have advanced recently.</summary>
    public bool IsAdvancing(Instant now) => _isStaged && now - _movedAt < StageMax;

    /// <summary>Returns the next step.</summary>
    public NodeStep Next(BlockId top, Instant now)
    {
        if (now >= _pollAt) return new NodeStep.GetHeads();

        // After a reorg to a shorter branch, the test block does not link to the client's head, which ends EL sync.
        ulong next = Math.Min(_seen.Head.Number + 1, top.Number);
        bool hasTestBlock = _seen.Head.Number < top.Number || _isReorgedOut;
        bool isNear = top.Number <= _seen.Head.Number + options.SelfSyncMin;
        IsOffering = hasTestBlock && now >= _offerAt
            && now - _movedAt >= (isNear ? NearGracePeriod : EngineDriverOptions.StuckAfter);
        if (IsOffering)
        {
            _offerAt = now + ResendInterval;
            _notBefore = now + RetryDelay;
            return _isMissing && _traits.ConfirmsOwnHeadIfIdle && !_isReorgedOut
                ? new NodeStep.UpdateForkchoice(_seen.Head, null, null) : new NodeStep.Push(next, next, _seen.Head.Hash);
        }

        if (_isDue && _target != top)
        {
            _pushing = top;
            return new NodeStep.Push(top.Number, top.Number, Parent: null);
        }

        if (!_isForkchoiceSent && _target is { } target) return new NodeStep.UpdateForkchoice(target, null, null);
        return new NodeStep.Wait(_pollAt - now, WakesOnUpdate: false);
    }

    /// <summary>Records that the tip was sent.</summary>
    public void OnPushed()
    {
        _target = _pushing;
        _isForkchoiceSent = false;
    }

    /// <summary>
    /// Records that the block after the client's head is not stored. op-reth is then tested with a forkchoice update to its own
    /// head.
    /// </summary>
    public void OnMissing() => _isMissing = true;

    /// <summary>Records that the client received its target and is syncing to it.</summary>
    public void OnForkchoiceUpdated()
    {
        _isForkchoiceSent = true;
        _isDue = false;
    }

    /// <summary>Clears the target after a failed call or a reorg, so that a new one is sent.</summary>
    public void OnFailed()
    {
        _target = null;
        _movedAt = default;
    }

    /// <summary>Ends EL sync after an INVALID response. Starting again immediately would resend the block in a loop.</summary>
    public void OnRejected(Instant retryAt)
    {
        IsOn = false;
        _notBefore = retryAt > _notBefore ? retryAt : _notBefore;
    }

    /// <summary>
    /// Lets EL sync start again immediately, because OpSync lacks the blocks that it would send instead. A client that is far
    /// behind thus has a target whenever it finds its first peer.
    /// </summary>
    public void OnBackfillNeeded() => _notBefore = default;

    /// <summary>Ends EL sync.</summary>
    public void End() => IsOn = false;
}
