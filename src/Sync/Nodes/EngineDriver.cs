using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Drives an execution client through the Engine API: selects the next call, and handles its response.</summary>
/// <remarks>
/// <code>
///    ┌───────────────── a failure, a reorg, or a head other than the one sent ────────────────┐
///    ▼                                                                                        │
/// Polling ──► Observing ── no other driver ──► Locating ── common ancestor ──► Delivering ◄──► Idle
///                                 │                                                ▲            ▲
///                                 ├── new or far behind ──► EL sync ───────────────┘            │
///                                 └── its head or a child is in memory ──────► Extending ◄──────┘
///
/// State       Applies while                   Sends                                    Decided by
/// Polling     the client's heads are unknown  GetHeads                                 HeadPollSchedule
/// Observing   another driver may be active    GetHeads, at least every second          DriverFailover
/// EL sync     the client uses its own peers   the tip: Push, UpdateForkchoice          ElSyncTracker
/// Extending   a signed child is in memory     Push of 1, UpdateForkchoice; no store    TipFollower
/// Locating    its position is unknown         FindHeads, Compare                       ClientLocator
/// Delivering  it lacks stored blocks          Push of up to 32, then as below          PayloadDeliveryCursor
///             it lacks a head or a tag        Confirm for new tags, UpdateForkchoice   ClientHeads
/// Idle        nothing can be sent             GetHeads, about every 10 s               HeadPollSchedule
/// </code>
/// The state is not stored: <see cref="SelectStep"/> uses the first row that applies. An INVALID response is handled by <see
/// cref="RejectedBlockRetry"/> or <see cref="DatabaseFaultDetector"/>, and an unexpected SYNCING by <see
/// cref="StuckClientRecovery"/>.
/// </remarks>
public sealed class EngineDriver : NodeDriver
{
    /// <summary>Retry interval while the client refuses connections, which is cheap to detect.</summary>
    private static readonly TimeSpan ReconnectInterval = TimeSpan.FromSeconds(1);

    private readonly ClientHeads _heads = new();
    private readonly RejectedBlockRetry _rejection = new();
    private readonly DatabaseFaultDetector _databaseFaults = new();
    private readonly SyncProgress _progress = new();
    private readonly EngineDriverOptions _options;
    private readonly PayloadDeliveryCursor _blocks;
    private readonly DriverFailover _failover;
    private readonly HeadPollSchedule _polls;
    private readonly ElSyncPolicy _elSync;
    private readonly StuckClientRecovery _recovery;
    private readonly ClientLocator _locator;
    private readonly TipFollower _tip;
    private DriverState _state = new DriverState.Unknown();
    private NodeSyncTarget _target;   // for which the last step was selected
    private bool _isFarBehind;   // the client lacks at least a full batch of blocks
    private bool _isAboveStore;   // the block being delivered is not stored, so EL sync would have no target

    public EngineDriver(EngineDriverOptions options, Instant now) : base(now)
    {
        _options = options;
        _blocks = new PayloadDeliveryCursor(options);
        _failover = new DriverFailover(options);
        _polls = new HeadPollSchedule(options, _failover, _blocks);
        _elSync = new ElSyncPolicy(options);
        _recovery = new StuckClientRecovery(_blocks, options.Genesis);
        _locator = new ClientLocator(options, _heads);
        _tip = new TipFollower(options.Tip, _heads, _blocks);
        Refused = options.Refused;
        if (Refused is not null) Reconnects++;   // it may have been upgraded while OpSync was down
    }

    public override bool IsSoleDriver => _failover.IsAlone;

    /// <summary>True between an accepted payload and its forkchoice update, unless the client has rejected a block.</summary>
    public bool IsForkchoicePending => _blocks.SinceForkchoice > 0 && Refused is null;

    /// <inheritdoc cref="DriverFailover.IsActive"/>
    public bool IsActive => _failover.IsActive;

    /// <inheritdoc cref="DriverFailover.IsStandby"/>
    public bool IsStandby => _failover.IsStandby;

    /// <inheritdoc cref="DriverFailover.IsPairDriving"/>
    public bool? IsPairDriving => _failover.IsPairDriving;

    /// <summary>True on standby, unless the driver is the other instance of the HA pair.</summary>
    public bool HasOwnDriver => IsStandby && IsPairDriving != true;

    public override bool IsReorging => _blocks.IsReorging;

    /// <inheritdoc cref="DriverFailover.Latest"/>
    public Failover? LatestFailover => _failover.Latest;

    public override (BlockId? Safe, BlockId? Finalized) SafeAndFinalized =>
        _heads.Known is { } heads ? (heads.Safe, heads.Finalized) : base.SafeAndFinalized;

    /// <summary>True while the client reports progress in execution-layer sync.</summary>
    public bool IsElSyncAdvancing(Instant now) => _progress.IsAdvancing(now);

    /// <inheritdoc cref="DriverFailover.OnOpNodeAtTip"/>
    public void OnOpNodeAtTip(Instant now) => _failover.OnOpNodeAtTip(now);

    /// <inheritdoc cref="DriverFailover.HasSecondDriver"/>
    public bool HasSecondDriver(Instant now) => _failover.HasSecondDriver(now);

    /// <summary>Records the role of the other instance of the HA pair, and its open failover from the op-node.</summary>
    public void SetPairRole(PairRole role, Failover? openFailover, Instant now)
    {
        if (_failover.SetPairRole(role, openFailover, now)) _polls.Require();
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now) => _tip.LimitStoreAccess(SelectStep(tip, now), Head);

    protected override bool HasNewTipBlock(Instant now) => _tip.TryAnnounceChild(Head, WithheldSiblings(now));

    private NodeStep SelectStep(NodeSyncTarget? tip, Instant now)
    {
        if (_failover.SetMayBeReplaced(MayBeReplaced, now)) _polls.Require();
        if (_heads.Known is not { } heads || _polls.IsRequired(now)) return new NodeStep.GetHeads();
        if (Refused is { } rejected && _rejection.NeedsResend(rejected, heads.Unsafe, tip, now))
        {
            return _tip.Resend(rejected);
        }

        if (SelectTarget(tip, heads.Unsafe) is not { } target) return Postpone("No blocks are stored for this node yet.", now);

        BlockId newest = _tip.Newest(target.Top);
        if (!_failover.MayDrive(newest, _heads.IsReorgedOut, now)) return Observe(heads, newest, now);
        if (_heads.MayLoseTags && target.Finalized is null)
        {
            return Postpone("Queries for the client's safe and finalized blocks fail. An update would erase them.", now);
        }

        _target = target;
        NodeStep step = Drive(heads, target, now);
        if (step is NodeStep.UpdateForkchoice update) _failover.OnForkchoiceSent(update, now);
        return step;
    }

    private NodeSyncTarget? SelectTarget(NodeSyncTarget? stored, BlockId head)
    {
        // The safe and finalized heads of a replaced silo may be older than those that its successor has sent.
        if (stored is { } target) return MayBeReplaced ? new NodeSyncTarget(target.Top) : target;

        // The tip path continues while fork choice restarts and has no target.
        bool canExtend = _blocks.Delivered is null ? _state is not DriverState.ElSync && _tip.MayExtend(head) : _tip.IsFollowing;
        return canExtend ? new NodeSyncTarget(head) : null;
    }

    private NodeStep Drive(NodeHeads heads, NodeSyncTarget target, Instant now)
    {
        // Without a finalized block, a client at the tip would count as new after each move to another silo.
        bool mayBeginElSync = _blocks.Delivered is null && _state is not DriverState.ElSync && !_tip.MayExtend(heads.Unsafe);
        if (mayBeginElSync && _elSync.IsPreferred(heads, _heads.Traits, target.Top, now)) BeginElSync(now);
        if (_state is DriverState.ElSync elSync) return ContinueElSync(elSync.Tracker, target.Top, now);
        if (_blocks.Delivered is null && _locator.NeedsL1Check(target)) return new NodeStep.FindHeads(heads);
        if (_blocks.Delivered is null && _state is DriverState.Unknown)
        {
            if (_tip.MayExtend(heads.Unsafe)) _blocks.Begin(heads.Unsafe);
            else _state = new DriverState.Locating(_locator.SearchFrom(heads.Unsafe));
        }

        if (_blocks.Delivered is { } delivered) return Deliver(delivered, target, now);
        return ((DriverState.Locating)_state).Search.Next(target.Top.Number);
    }

    private NodeStep Deliver(BlockId delivered, NodeSyncTarget target, Instant now)
    {
        bool isOnTipPath = _tip.IsFollowing;
        bool hasChainReorged = !isOnTipPath && delivered.Number >= target.Top.Number && delivered != target.Top;
        if (hasChainReorged) Reset();
        if (hasChainReorged || _polls.IsDue(now)) return new NodeStep.GetHeads();

        _isFarBehind = _tip.Newest(target.Top).Number >= delivered.Number + EngineDriverOptions.ForkchoiceInterval;
        _isAboveStore = isOnTipPath && delivered.Number >= target.Top.Number;
        NodeStep? fromMemory = isOnTipPath ? _tip.NextOverdueTagUpdate(target, now) ?? _tip.Next(WithheldSiblings(now)) : null;
        if (fromMemory is not null) return fromMemory;
        if (_blocks.Next(target.Top, Withheld(now)?.Number) is { } storedBlocks) return storedBlocks;
        NodeStep? update = isOnTipPath ? _tip.NextTagUpdate(target, now) : _heads.Next(_blocks, target, now);
        return update ?? Idle(delivered, target.Top, now);
    }

    /// <summary>Returns the block that the client rejected, until it is due to be sent again.</summary>
    private BlockId? Withheld(Instant now) => now < _rejection.ResendAt ? Refused : null;

    private IReadOnlyList<BlockId> WithheldSiblings(Instant now) =>
        Withheld(now) is { } block ? [block, .. _rejection.Siblings] : [];

    private NodeStep Postpone(string reason, Instant now)
    {
        SetStatus(NodeState.Waiting, reason, now);
        return _polls.PollEvery(RetryStatus.UsualDelay, wakesOnUpdate: true, now);
    }

    /// <summary>Polls the client without driving it, because another driver is or may be active.</summary>
    private NodeStep Observe(NodeHeads heads, BlockId top, Instant now)
    {
        string standbyText = IsPairDriving switch
        {
            true => "The other instance of the HA pair drives this client. This instance takes over if its head stalls.",
            false => "The client's own op-node drives it. OpSync takes over if its head stalls.",
            null => "Another driver, usually its op-node, advances this client. OpSync takes over if its head stalls.",
        };
        if (!_failover.IsActive) _heads.OnStandby();
        if (_failover.IsStandby) SetStatus(NodeState.Standby, standbyText, now);
        else if (heads.Progress is not null) SetStatus(NodeState.Syncing, DescribeSync(now), now);
        else if (heads.Unsafe == top) SetStatus(NodeState.AtTip, "", now);
        return _polls.PollEvery(_failover.PollInterval, wakesOnUpdate: false, now);
    }

    private void BeginElSync(Instant now)
    {
        _elSync.OnBegun();
        _progress.Restart(now);
        _state = new DriverState.ElSync(new ElSyncTracker(_options, _heads, _progress));
    }

    private NodeStep ContinueElSync(ElSyncTracker tracker, BlockId top, Instant now)
    {
        SetStatus(NodeState.Syncing, DescribeSync(now), now);
        if (_polls.HasElapsed(ElSyncTracker.PollInterval, now) || tracker.Next(top, now) is not { } step)
        {
            return _polls.PollEvery(ElSyncTracker.PollInterval, wakesOnUpdate: false, now);
        }

        if (tracker.IsTesting) _elSync.OnStalled(now);
        return step is NodeStep.UpdateForkchoice update ? _heads.SetPending(update) : step;
    }

    private string DescribeSync(Instant now) => _progress.Describe(isElSync: _state is DriverState.ElSync, now);

    /// <summary>Waits for a chain update, the next poll, or the retry of a rejected block.</summary>
    private NodeStep Idle(BlockId delivered, BlockId top, Instant now)
    {
        bool rejectsStoredBlock = delivered.Number < top.Number;
        bool rejectsSignedBlock = Refused?.Number == delivered.Number + 1 && delivered.Number < _tip.Newest(top).Number;
        if (rejectsStoredBlock && _rejection.TryBeginRecheck(top, now)) return new NodeStep.Compare(delivered.Number + 1);
        if (rejectsStoredBlock || rejectsSignedBlock)
        {
            SetStatus(NodeState.Stopped, RejectedBlockRetry.Describe(Refused, RefusalText), now);
        }
        else if (_blocks.KeepsOldBranch)
        {
            string text = $"Blocks above {delivered.Number} were reorged out. The client follows with the next block.";
            SetStatus(NodeState.Waiting, text, now);
        }
        else
        {
            SetStatus(NodeState.AtTip, "", now);
        }

        TimeSpan timeout = _polls.Remaining(now);
        TimeSpan untilResend = _rejection.ResendAt - now;
        if (Refused is not null && untilResend > TimeSpan.Zero && untilResend < timeout) timeout = untilResend;
        return new NodeStep.Wait(timeout, WakesOnUpdate: true);
    }

    protected override void OnReconnected() => _rejection.Expedite();

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        switch (reply)
        {
            case NodeStepResult.HeadsReported reported: OnHeadsReported(reported, now); break;
            case NodeStepResult.Found found: OnCheckedAgainstL1(found.Heads.Unsafe); break;
            case NodeStepResult.Compared compared when _state is DriverState.Locating locating:
                locating.Search.OnCompared(compared.Theirs, compared.Ours);
                ConcludeSearch(locating.Search, now);
                break;
            case NodeStepResult.BlockUnavailable unavailable when _state is DriverState.Locating locating:
                locating.Search.OnUnavailable(unavailable.Number);
                ConcludeSearch(locating.Search, now);
                break;
            case NodeStepResult.Compared compared: OnRejectionRechecked(compared.Ours); break;
            case NodeStepResult.BlockUnavailable unavailable: OnRejectionRechecked(unavailable.Ours); break;
            case NodeStepResult.Confirmed confirmed: _heads.OnConfirmed(confirmed.Tags); break;
            case NodeStepResult.Pushed pushed: OnPushed(pushed, now); break;
            case NodeStepResult.Resent resent: OnResent(resent.Response, now); break;
            case NodeStepResult.ForkchoiceUpdated updated: OnForkchoiceUpdated(updated.Response, now); break;
            case NodeStepResult.Outdated: OnOutdated(now); break;
            case NodeStepResult.BackfillRequested backfill:
                if (Refused is null) _elSync.OnBackfillNeeded();
                Restart(RetryStatus.ForChain(NodeState.Waiting, backfill.Text, RetryStatus.UsualDelay), now);
                break;
            case NodeStepResult.Failed { IsStoreFault: true } failed: OnStoreFault(failed.Response.Text, now); break;
            case NodeStepResult.Failed failed:
                _failover.OnUnreachable();
                Fail(failed.Response, null, now);
                break;
        }
    }

    private void OnHeadsReported(NodeStepResult.HeadsReported polled, Instant now)
    {
        NodeHeads heads = polled.Heads;
        polled = polled with { Relation = _tip.Relate(heads.Unsafe, polled.Relation) };
        _polls.OnPolled(now);
        RecordProgress(heads, now);
        _failover.OnHeads(heads, isBusy: _state is DriverState.ElSync || heads.Progress is not null, now);

        // On standby no payload is sent, so only the client's head shows that it was upgraded.
        bool hasPassedRejected = polled.Relation == HeadRelation.Canonical && heads.Unsafe.Number >= Refused?.Number;
        if (_failover.IsStandby && hasPassedRejected) Refused = null;

        HeadsComparison comparison = _heads.OnHeads(polled, _blocks);
        Head = heads.Unsafe;
        if (comparison == HeadsComparison.AsSent)
        {
            // Without an accepted forkchoice update, the head merely has not changed.
            if (_heads.HasAccepted && _recovery.OnHeadConfirmed(heads.Unsafe)) ResetBackoff();
            return;
        }

        if (comparison == HeadsComparison.Kept)
        {
            _recovery.CancelRewind();
            _blocks.OnBranchKept();
            return;
        }

        if (comparison == HeadsComparison.Unmoved)
        {
            BlockId rewindTo = _blocks.IsFork ? _blocks.CommonAncestor!.Value : heads.Unsafe;
            string problem = $"The client returns VALID for new blocks, but its head stays at block {heads.Unsafe.Number}.";
            RetryStatus retry = _recovery.AwaitRewind(rewindTo.Number, problem, _heads.Traits, now);
            BackOff(retry.State, retry.Text, now, retry.Delay);
        }

        if (_state is not DriverState.ElSync) _state = new DriverState.Unknown();
        _blocks.Reset();
    }

    /// <summary>Records the polled head and sync stages, and ends an EL sync that makes no progress.</summary>
    private void RecordProgress(NodeHeads heads, Instant now)
    {
        ElSyncTracker? tracker = (_state as DriverState.ElSync)?.Tracker;
        tracker?.OnHeads(heads, now);
        _progress.OnHeads(heads, now);
        if (tracker?.IsStuck(now) != true) return;
        _elSync.OnStalled(now);
        _state = new DriverState.Unknown();
    }

    /// <param name="supported">The highest block of the client that L1 supports.</param>
    private void OnCheckedAgainstL1(BlockId supported)
    {
        _locator.EndL1Check();
        if (supported != _heads.Known!.Unsafe) _state = new DriverState.Locating(_locator.SearchFrom(supported));
    }

    /// <summary>If the search is over, starts delivery at the common ancestor, or reports why that is impossible.</summary>
    private void ConcludeSearch(CommonAncestorSearch search, Instant now)
    {
        if (search.Result is null) return;
        UnavailableInfo = search.Result is AncestorSearchResult.Pruned pruned
            ? $"The client's blocks at and below height {pruned.Height}."
            : null;
        if (_locator.FindObstacle(search, _target, Status) is { } obstacle)
        {
            Restart(obstacle, now);
            return;
        }

        _state = new DriverState.Unknown();
        _blocks.Begin(search, _heads.Known!.Unsafe.Number);
        if (_blocks is { IsFork: true, CommonAncestor: { } ancestor })
        {
            SetStatus(NodeState.Syncing, $"Reorging the client from block {ancestor.Number + 1}.", now);
        }
    }

    /// <summary>Clears the rejection if the chain now has a different block at that height.</summary>
    private void OnRejectionRechecked(BlockId? canonical)
    {
        if (canonical is not null && canonical != Refused) Refused = null;
    }

    private void OnResent(NodeRpcResponse? response, Instant now)
    {
        _rejection.Postpone(now);
        if (response is null or { Status: NodeStatusCode.Valid }) Refused = null;
    }

    private void OnOutdated(Instant now)
    {
        // The head with which the client was tested is not stored, so it needs a backfill.
        if (_state is DriverState.ElSync { Tracker.IsTesting: true }) _state = new DriverState.Unknown();
        else ForgetSyncTarget();
        Restart(RetryStatus.ForChain(Status.State, Status.Text, RetryStatus.ShortDelay), now);
    }

    private void OnStoreFault(string text, Instant now)
    {
        _failover.OnStepAbandoned();
        if (Refused is not null && Withheld(now) is null) _rejection.Postpone(now);
        if (_tip.IsFollowing && !_isFarBehind)
        {
            BackOff(Status.State, Status.Text, now, RetryStatus.UsualDelay, yieldsToTip: true);
            return;
        }

        ForgetSyncTarget();
        Restart(RetryStatus.ForChain(NodeState.Waiting, text, RetryStatus.UsualDelay), now);
    }

    private void OnPushed(NodeStepResult.Pushed pushed, Instant now)
    {
        if (pushed.Last?.Number >= Refused?.Number) Refused = null;
        if (pushed.Last is { } accepted) _databaseFaults.OnAccepted(accepted);
        if (_state is DriverState.ElSync elSync)
        {
            OnPushedInElSync(elSync.Tracker, pushed, now);
            return;
        }

        if (pushed.Count > 0) _polls.OnDelivered(now);
        bool isCatchingUp = _blocks.OnPushed(pushed) && (Status.State != NodeState.AtTip || _isFarBehind);
        if (isCatchingUp && !_blocks.IsReorging && !_recovery.IsAwaitingRewind) SetStatus(NodeState.Syncing, "", now);

        if (pushed.End == PushStopReason.Refused)
        {
            OnPayloadRefused(pushed.Response!, pushed.At, now);
        }
        else if (pushed.End == PushStopReason.Detached && !_blocks.TryLower(isFirst: pushed.Count == 0))
        {
            string text = $"The client's block {_blocks.Delivered!.Value.Number} is not on the stored branch.";
            Restart(_blocks.Detached > 1 ? new RetryStatus(NodeState.Waiting, text) : null, now);
        }
    }

    private void OnPushedInElSync(ElSyncTracker tracker, NodeStepResult.Pushed pushed, Instant now)
    {
        if (pushed.End == PushStopReason.Refused && !LacksParent(pushed.Response!))
        {
            Fail(pushed.Response!, pushed.At, now);
            return;
        }

        if (!tracker.IsTesting) return;

        // EL sync has stalled, and the client was sent the block after its head.
        if (pushed.End == PushStopReason.Missing) tracker.OnTestBlockMissing();
        if (pushed.Last is null && pushed.End != PushStopReason.Detached) return;
        _state = new DriverState.Unknown();
        if (pushed.Last is { } accepted) _blocks.Begin(accepted);
        else Reset();   // its head was reorged out
    }

    /// <summary>Handles a payload response other than VALID.</summary>
    private void OnPayloadRefused(NodeRpcResponse response, BlockId? at, Instant now)
    {
        if (!LacksParent(response))
        {
            Fail(response, at, now);
        }
        else if (TryDeferToElSync(now))
        {
            Reset();
        }
        else if (_recovery.TryForkchoiceFirst())
        {
            _polls.Require();
            _blocks.NeedsForkchoice = true;
        }
        else
        {
            string status = response.Status.ToString().ToUpperInvariant();
            string problem = $"The client returns {status} for block {at?.Number} although it has the parent.";
            Restart(_recovery.Escalate(problem, _heads.Traits, now), now);
        }
    }

    private void OnForkchoiceUpdated(NodeRpcResponse response, Instant now)
    {
        BlockId head = _heads.PendingHead;
        if (response.Status == NodeStatusCode.Valid)
        {
            OnForkchoiceAccepted(head);
        }
        else if (!LacksParent(response))
        {
            if (response.Status == NodeStatusCode.BadHeads) _heads.Refuse(now);
            Fail(response, head, now);
        }
        else if (_state is DriverState.ElSync elSync)
        {
            elSync.Tracker.OnForkchoiceUpdated();
        }
        else if (TryDeferToElSync(now))
        {
            Reset();
        }
        else
        {
            string problem = $"The client no longer has block {head.Number}, which it had accepted.";
            Restart(_recovery.Escalate(problem, _heads.Traits, now), now);
        }
    }

    private void OnForkchoiceAccepted(BlockId head)
    {
        if (_state is DriverState.ElSync)
        {
            _locator.EndL1Check();
            _blocks.Begin(head);
            _state = new DriverState.Unknown();
        }

        if (!_recovery.IsAwaitingRewind) Head = head;
        if (_heads.Accept()) _polls.Require();
        _blocks.OnForkchoiceAccepted();
    }

    /// <summary>
    /// Returns true if a client that responds SYNCING is in EL sync. It is retried soon, because it may only be reporting so.
    /// </summary>
    private bool TryDeferToElSync(Instant now)
    {
        if (!_isAboveStore && _elSync.IsAllowed(now))
        {
            BeginElSync(now);
            return true;
        }

        if (_heads.Known?.Progress is null) return false;
        BackOff(NodeState.Syncing, DescribeSync(now), now, ElSyncTracker.ResendInterval);
        return true;
    }

    private void Fail(NodeRpcResponse response, BlockId? at, Instant now)
    {
        if (ExplainDatabaseFault(response, at) is { } cause)
        {
            if (at == Refused) Refused = null;
            _elSync.OnRejected(now + RetryStatus.RepairDelay);
            _state = new DriverState.Unknown();
            Restart(new RetryStatus(NodeState.Stopped, cause, RetryStatus.RepairDelay), now);
        }
        else if (response.Status == NodeStatusCode.Invalid && at is { } rejected)
        {
            OnInvalid(rejected, response.Text, now);
        }
        else if (response.Status == NodeStatusCode.TooDeep && _blocks.CommonAncestor is { } ancestor)
        {
            const string Problem = "The client refuses the reorg because it is too deep.";
            Restart(_recovery.AwaitRewind(ancestor.Number, Problem, _heads.Traits, now), now);
        }
        else
        {
            ForgetSyncTarget();
            (NodeState state, string text) = NodeErrorMessages.Explain(NodeKind.Engine, response, at);
            Restart(new RetryStatus(state, text, response.Status == NodeStatusCode.Unreachable ? ReconnectInterval : null), now);
        }
    }

    private string? ExplainDatabaseFault(NodeRpcResponse response, BlockId? at)
    {
        // A known rejection holds finality, so only its actual cause can clear it.
        if (at == Refused && DatabaseFaultDetector.IsCachedRejection(response)) return null;
        ulong? depth = _blocks.IsReorging ? Head?.Number - _blocks.CommonAncestor?.Number : null;
        return _databaseFaults.Explain(response, at, mayLackState: depth >= _heads.Traits.StatesMin);
    }

    private void OnInvalid(BlockId rejected, string reason, Instant now)
    {
        // Keep the first reason: later responses only say that the block was rejected before.
        if (rejected != Refused || RefusalText.Length == 0) RefusalText = reason;
        _rejection.OnRejected(rejected, Refused);
        Refused = rejected;
        _rejection.Postpone(now);
        _blocks.NeedsForkchoice = true;   // op-reth continues after a forkchoice update below the block
        _polls.Require();   // a rejection does not prove that it still has that head
        _elSync.OnRejected(_rejection.ResendAt);
        if (_state is not DriverState.ElSync && rejected != _blocks.Delivered) return;
        _state = new DriverState.Unknown();
        Reset();
    }

    /// <summary>True for the expected responses to a block whose parent the client lacks.</summary>
    private static bool LacksParent(NodeRpcResponse response) =>
        response.Status is NodeStatusCode.Syncing or NodeStatusCode.Accepted;

    /// <summary>After a failure, a client in EL sync gets a new target, and its stall timer starts again.</summary>
    private void ForgetSyncTarget()
    {
        _progress.OnFailed();
        if (_state is DriverState.ElSync elSync) elSync.Tracker.OnFailed();
    }

    /// <summary>Returns to the Polling state, after the delay of a retry if there is one.</summary>
    private void Restart(RetryStatus? retry, Instant now)
    {
        Reset();
        if (retry is not null) BackOff(retry.State, retry.Text, now, retry.Delay, retry.YieldsToTip && _tip.IsEnabled);
    }

    /// <summary>Forgets the client's heads and position, so that the next step is a poll.</summary>
    private void Reset()
    {
        if (_state is not DriverState.ElSync) _state = new DriverState.Unknown();
        _blocks.Reset();
        _heads.Reset();
    }
}
