using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Drives an execution client through the Engine API: selects the next call, and handles its response.</summary>
/// <remarks>
/// <see cref="DriverState"/> has the states and their transitions. In every state, a poll comes first if the client's heads are
/// unknown, and nothing but polls is sent while <see cref="DriverFailover"/> suspects another driver. The other fields are the
/// memory that outlives a state, such as the client's tags, a rejected block, and the escalation of a recovery.
/// </remarks>
internal sealed class EngineDriver : NodeDriver
{
    /// <summary>Retry interval while the client refuses connections, which is cheap to detect.</summary>
    private static readonly TimeSpan ReconnectInterval = TimeSpan.FromSeconds(1);

    /// <summary>Age up to which polled tags count as current while no other driver is known.</summary>
    private static readonly TimeSpan TagAgeMax = TimeSpan.FromSeconds(1);

    private readonly ClientHeads _heads = new();
    private readonly SyncProgress _progress = new();
    private readonly RejectedBlockRetry _rejection = new();
    private readonly DatabaseFaultDetector _databaseFaults = new();
    private readonly EngineDriverOptions _options;
    private readonly DriverFailover _failover;
    private readonly HeadPollSchedule _polls;
    private readonly ElSyncPolicy _elSync;
    private readonly StuckClientRecovery _recovery;
    private readonly DetachedBlockRecovery _detached;
    private readonly ClientLocator _locator;
    private readonly ForkchoicePlanner _planner;
    private readonly ForkchoiceGate _gate;
    private readonly TipFollower _tip;
    private DriverState _state = new DriverState.Unknown();

    // The situation in which the last step was selected.
    private NodeSyncTarget _target;
    private ulong _lag;           // number of blocks that the client lacks
    private bool _isAboveStore;   // the block being delivered is not stored, so EL sync would have no target

    public EngineDriver(EngineDriverOptions options, Instant now) : base(now)
    {
        _options = options;
        _failover = new DriverFailover(options);
        _polls = new HeadPollSchedule(options, _failover);
        _elSync = new ElSyncPolicy(options);
        _recovery = new StuckClientRecovery(options.Genesis);
        _detached = new DetachedBlockRecovery(options.Genesis);
        _locator = new ClientLocator(options, _heads);
        _planner = new ForkchoicePlanner(_heads);
        _gate = new ForkchoiceGate(_heads, options.OnViolation, options.GenesisBlock);
        _tip = new TipFollower(options.Tip, _heads, _planner);
        Ownership = options.CreateOwnership(_failover, _tip);
        Refused = options.Refused;
        if (Refused is not null) Reconnects++;   // it may have been upgraded while OpSync was down
    }

    public override bool IsSoleDriver => _failover.IsAlone;

    /// <summary>True between an accepted payload and its forkchoice update, unless the client has rejected a block.</summary>
    public bool IsForkchoicePending => Blocks?.SinceForkchoice > 0 && Refused is null;

    /// <inheritdoc cref="DriverFailover.IsActive"/>
    public bool IsActive => _failover.IsActive;

    /// <inheritdoc cref="DriverFailover.IsStandby"/>
    public bool IsStandby => _failover.IsStandby || Ownership is { IsOwner: false, Driver: not ClientDriver.Unknown };

    /// <summary>True on standby, unless the driver is another instance that owns the client.</summary>
    public bool HasOwnDriver => IsStandby && Ownership.Driver != ClientDriver.Owner;

    public override bool IsReorging => _state is DriverState.Reorging;

    /// <inheritdoc cref="IClientOwnership.LatestFailover"/>
    public Failover? LatestFailover => Ownership.LatestFailover;

    internal IClientOwnership Ownership { get; }

    public override (BlockId? Safe, BlockId? Finalized) SafeAndFinalized =>
        _heads.Known is { } heads ? (heads.Safe, heads.Finalized) : base.SafeAndFinalized;

    protected override ulong ReorgDepth =>
        IsReorging && Head is { } head && Blocks!.ForkPoint is { } fork ? head.Number - Math.Min(head.Number, fork.Number) : 0;

    /// <summary>The blocks delivered so far; null in the states that deliver none.</summary>
    private PayloadDeliveryCursor? Blocks => (_state as DriverState.Delivering)?.Blocks;

    /// <summary>True if the client lacks at least a full batch of blocks.</summary>
    private bool IsFarBehind => _lag >= EngineDriverOptions.ForkchoiceInterval;

    /// <summary>True if another driver may have raised the client's tags since the last poll.</summary>
    /// <remarks>Only another owner may have seen that driver. A client at the tip has time for a poll.</remarks>
    private bool MayHaveOutdatedTags => _failover.MayHaveOtherDriver || (Ownership.IsShared && _lag <= 1);

    private bool MayHaveAnyOtherDriver => _failover.MayHaveOtherDriver || Ownership.IsShared;

    /// <inheritdoc cref="DriverFailover.OnOpNodeAtTip"/>
    public void OnOpNodeAtTip(Instant now) => _failover.OnOpNodeAtTip(now);

    /// <inheritdoc cref="DriverFailover.HasSecondDriver"/>
    public bool HasSecondDriver(Instant now) => _failover.HasSecondDriver(now);

    /// <summary>Decides which instance owns the client. If ownership is shared, it must precede each step.</summary>
    public void UpdateOwnership(NodeSyncTarget? tip, Instant now)
    {
        OwnershipChange change = Ownership.Update(Head, Head is { } head ? SelectTarget(tip, head) : null, Refused, now);
        _failover.Apply(change, now);
        if (change.NeedsPoll) _polls.Require();

        // The owner continues an EL sync, so this instance's target and timers would be outdated after its next claim.
        if (!Ownership.IsOwner) EndElSync();

        // A new client gets one attempt at EL sync. A second one after a takeover would only prolong its stall.
        if (change.Takeover?.Driver == ClientDriver.Owner) _elSync.OnBegun();
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now)
    {
        NodeStep step = SelectStep(tip, now);
        if (step is NodeStep.GetHeads) _failover.OnPollSent(now);
        Ownership.OnStep(step, now);
        return _tip.LimitStoreAccess(step, _state, Head);
    }

    protected override bool HasNewTipBlock(Instant now) => _tip.TryAnnounceChild(Head, WithheldSiblings(now));

    private NodeStep SelectStep(NodeSyncTarget? tip, Instant now)
    {
        if (_failover.SetMayBeReplaced(MayBeReplaced, now)) _polls.Require();
        if (_heads.Known is not { } heads || _polls.IsRequired(_state, now)) return new NodeStep.GetHeads();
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

        ShowDriving(now);
        _target = target;
        NodeStep step = Drive(heads, target, now);
        return step is NodeStep.ProposeForkchoice proposal ? PassGate(proposal, now) : step;
    }

    /// <summary>The first call can take long, and another instance may learn of it only from the status.</summary>
    private void ShowDriving(Instant now)
    {
        bool looksIdle = Status.State == NodeState.Standby || (Status.State == NodeState.Starting && Ownership.IsShared);
        if (looksIdle) SetStatus(NodeState.Syncing, "", now);
    }

    private NodeStep PassGate(NodeStep.ProposeForkchoice proposal, Instant now)
    {
        if (_gate.Build(proposal, _state, _target) is { } update)
        {
            _failover.OnForkchoiceSent(update, now);
            return update;
        }

        const string Text = "OpSync withheld an inconsistent forkchoice update, and locates the client again. See its log.";
        EndElSync();
        StartOver(new RetryStatus(NodeState.Waiting, Text, RetryStatus.UsualDelay), now);
        return new NodeStep.Wait(RetryStatus.UsualDelay, WakesOnUpdate: false);
    }

    private NodeSyncTarget? SelectTarget(NodeSyncTarget? stored, BlockId head)
    {
        // The safe and finalized heads of a replaced silo may be older than those that its successor has sent.
        if (stored is { } target) return MayBeReplaced ? new NodeSyncTarget(target.Top) : _tip.Confirm(target, head);

        // The tip path continues while fork choice restarts and has no target.
        bool canExtend = _state is DriverState.Unknown or DriverState.Locating ? _tip.MayExtend(head) : _tip.IsOnTipPath(_state);
        return canExtend ? new NodeSyncTarget(head) : null;
    }

    private NodeStep Drive(NodeHeads heads, NodeSyncTarget target, Instant now)
    {
        if (_state is DriverState.Unknown or DriverState.Locating) ChooseCatchUp(heads, target, now);
        return _state switch
        {
            DriverState.Delivering delivering => Deliver(delivering, target, now),
            DriverState.ElSync elSync => ContinueElSync(elSync.Tracker, target.Top, now),
            DriverState.Locating locating when !_locator.NeedsL1Check(target) => locating.Search.Next(target.Top.Number),
            DriverState.Locating or DriverState.Unknown => new NodeStep.FindHeads(heads),
        };
    }

    /// <summary>Selects the state of a client that has not been located. It stays Unknown until L1 has been consulted.</summary>
    private void ChooseCatchUp(NodeHeads heads, NodeSyncTarget target, Instant now)
    {
        // Without a finalized block, a client at the tip would count as new after each move to another silo.
        bool mayExtend = _tip.MayExtend(heads.Unsafe);
        if (!mayExtend && _elSync.IsPreferred(heads, _heads.Traits, target.Top, now))
        {
            BeginElSync(now);
        }
        else if (_state is DriverState.Unknown && !_locator.NeedsL1Check(target))
        {
            if (mayExtend) FollowFrom(heads.Unsafe);
            else LocateFrom(heads.Unsafe);
        }
    }

    private NodeStep Deliver(DriverState.Delivering state, NodeSyncTarget target, Instant now)
    {
        // During a catch-up, the tags are each driver's own position, so the slower of two would lower them.
        if (Ownership.MayShareClient(now)) target = target with { Safe = null, Finalized = null };

        BlockId delivered = state.Blocks.Delivered;
        bool isOnTipPath = _tip.IsOnTipPath(state);
        bool hasChainReorged = !isOnTipPath && delivered.Number >= target.Top.Number && delivered != target.Top;
        if (hasChainReorged) ForgetHeads();
        bool mayHaveLostTaggedBlock = _heads is { HasTagAboveHead: true, HasLostTaggedBlock: false };
        if (hasChainReorged || mayHaveLostTaggedBlock || _polls.IsDue(state, now)) return new NodeStep.GetHeads();

        ulong newest = _tip.Newest(target.Top).Number;
        _lag = newest - Math.Min(newest, delivered.Number);
        _isAboveStore = isOnTipPath && delivered.Number >= target.Top.Number;
        NodeStep? fromMemory =
            isOnTipPath ? _tip.NextOverdueTagUpdate(state, target, now) ?? _tip.Next(state, WithheldSiblings(now)) : null;
        if (fromMemory is not null) return fromMemory;
        if (state.Blocks.Next(target.Top, state.BatchRoom(_heads), Withheld(now)?.Number) is { } stored) return stored;
        NodeStep? update = isOnTipPath ? _tip.NextTagUpdate(state, target, now) : _planner.Next(state, target, now);
        return update ?? Idle(delivered, target.Top, now);
    }

    private NodeStep ContinueElSync(ElSyncTracker tracker, BlockId top, Instant now)
    {
        SetStatus(NodeState.Syncing, DescribeSync(now), now);
        if (_polls.HasElapsed(ElSyncTracker.PollInterval, now) || tracker.Next(top, now) is not { } step)
        {
            return _polls.PollEvery(ElSyncTracker.PollInterval, wakesOnUpdate: false, now);
        }

        if (tracker.IsTesting) _elSync.OnStalled(now);   // only a stalled client is tested
        return step;
    }

    private string DescribeSync(Instant now) => _progress.Describe(isElSync: _state is DriverState.ElSync, now);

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
        string standbyText = Ownership.StandbyText
            ?? "Another driver, usually its op-node, advances this client. OpSync takes over if its head stalls.";
        if (!_failover.IsActive) _planner.OnStandby();
        if (IsStandby) SetStatus(NodeState.Standby, standbyText, now);
        else if (heads.Progress is not null) SetStatus(NodeState.Syncing, DescribeSync(now), now);
        else if (heads.Unsafe == top) SetStatus(NodeState.AtTip, "", now);
        else if (!_failover.IsActive && Status.State == NodeState.Unreachable) SetStatus(NodeState.Starting, "", now);
        return _polls.PollEvery(Ownership.PollInterval, wakesOnUpdate: false, now);
    }

    /// <summary>Waits for a chain update, the next poll, or the retry of a rejected block.</summary>
    private NodeStep Idle(BlockId delivered, BlockId top, Instant now)
    {
        bool rejectsStoredBlock = delivered.Number < top.Number;
        bool rejectsSignedBlock = Refused?.Number == delivered.Number + 1 && delivered.Number < _tip.Newest(top).Number;
        if (rejectsStoredBlock && _rejection.TryBeginRecheck(top, now)) return new NodeStep.Compare(delivered.Number + 1);
        if (rejectsStoredBlock || rejectsSignedBlock)
        {
            SetStatus(NodeState.Stopped, DescribeRejection(), now);
        }
        else if (IsReorging)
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

    private string DescribeRejection() =>
        Refused is { } block && _heads.Traits.RejectsPayloadsBeforeCanyon && _options.IsBeforeCanyon(block.Number)
            ? RejectedBlockRetry.DescribeBeforeCanyon(block, RefusalText)
            : RejectedBlockRetry.Describe(Refused, RefusalText);

    protected override void OnReconnected() => _rejection.Expedite();

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        Ownership.OnResult(reply);
        Action handle = reply switch
        {
            NodeStepResult.HeadsReported reported => () => OnHeadsReported(reported, now),
            NodeStepResult.Found found => () => OnCheckedAgainstL1(found.Heads.Unsafe),
            NodeStepResult.Resent resent => () => OnResent(resent.Response, now),
            NodeStepResult.Outdated => () => OnOutdated(now),
            NodeStepResult.Failed { IsStoreFault: true } failed => () => OnStoreFault(failed.Response.Text, now),
            NodeStepResult.Failed failed => () => OnUnreachable(failed.Response, now),
            NodeStepResult.Compared or NodeStepResult.BlockUnavailable or NodeStepResult.Confirmed or NodeStepResult.Pushed
                or NodeStepResult.ForkchoiceUpdated or NodeStepResult.BackfillRequested or NodeStepResult.HeadsUnknown
                or NodeStepResult.Latest or NodeStepResult.WasReset => () => HandleInState(reply, now),
        };
        handle();
    }

    private void HandleInState(NodeStepResult reply, Instant now)
    {
        Action? handle = _state switch
        {
            DriverState.Unknown => null,
            DriverState.Locating locating => () => HandleWhileLocating(locating.Search, reply, now),
            DriverState.ElSync elSync => () => HandleInElSync(elSync.Tracker, reply, now),
            DriverState.Delivering delivering => () => HandleWhileDelivering(delivering.Blocks, reply, now),
        };
        handle?.Invoke();
    }

    private void OnUnreachable(NodeRpcResponse response, Instant now)
    {
        _failover.OnUnreachable();
        Fail(response, null, now);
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
        if (IsStandby && hasPassedRejected) Refused = null;

        Head = heads.Unsafe;
        switch (_heads.OnHeads(polled, Blocks))
        {
            case HeadsComparison.AsSent:
                // Without an accepted forkchoice update, the head merely has not changed.
                if (_heads.HasAccepted && _recovery.OnHeadConfirmed(heads.Unsafe, Blocks!)) ResetBackoff();
                break;
            case HeadsComparison.Kept:
                _recovery.CancelRewind();
                if (_state is DriverState.Following following) Enter(new DriverState.Reorging(following.Blocks));
                break;
            case HeadsComparison.Unmoved:
                string problem = $"The client returns VALID for new blocks, but its head stays at block {heads.Unsafe.Number}.";
                BlockId rewindTo = Blocks?.ForkPoint ?? heads.Unsafe;
                RetryStatus retry = _recovery.AwaitRewind(rewindTo.Number, problem, _heads.Traits, now);
                BackOff(retry.State, retry.Text, now, retry.Delay);
                ForgetPosition();
                break;
            case HeadsComparison.Changed:
                ForgetPosition();
                break;
        }
    }

    /// <summary>Records the polled head and sync stages, and ends an EL sync that makes no progress.</summary>
    private void RecordProgress(NodeHeads heads, Instant now)
    {
        ElSyncTracker? tracker = (_state as DriverState.ElSync)?.Tracker;
        tracker?.OnHeads(heads, now);
        _progress.OnHeads(heads, now);
        if (tracker?.IsStuck(now) != true) return;
        _elSync.OnStalled(now);
        EndElSync();
    }

    /// <param name="supported">The highest block of the client that L1 supports.</param>
    private void OnCheckedAgainstL1(BlockId supported)
    {
        _locator.EndL1Check();
        if (supported != _heads.Known!.Unsafe) LocateFrom(supported);
    }

    private void OnResent(NodeRpcResponse? response, Instant now)
    {
        _rejection.Postpone(now);
        if (response is null or { Status: NodeStatusCode.Valid }) Refused = null;
    }

    private void OnOutdated(Instant now)
    {
        // The head with which the client was tested is not stored, so it needs a backfill.
        if (_state is DriverState.ElSync { Tracker.IsTesting: true }) EndElSync();
        else ForgetSyncTarget();
        StartOver(RetryStatus.ForChain(Status.State, Status.Text, RetryStatus.ShortDelay), now);
    }

    private void OnStoreFault(string text, Instant now)
    {
        _failover.OnStepAbandoned();
        if (Refused is not null && Withheld(now) is null) _rejection.Postpone(now);
        if (_tip.IsOnTipPath(_state) && !IsFarBehind)
        {
            BackOff(Status.State, Status.Text, now, RetryStatus.UsualDelay, yieldsToTip: true);
            return;
        }

        ForgetSyncTarget();
        if (Head is { } head && _tip.HasChild(head, Refused)) EndElSync();   // unlike the tip path, EL sync needs the store
        StartOver(RetryStatus.ForChain(NodeState.Waiting, text, RetryStatus.UsualDelay), now);
    }

    /// <summary>Advances the search. At its end, starts delivery at the common ancestor, or reports why it cannot.</summary>
    private void HandleWhileLocating(CommonAncestorSearch search, NodeStepResult reply, Instant now)
    {
        if (reply is NodeStepResult.Compared compared) search.OnCompared(compared.Theirs, compared.Ours);
        if (reply is NodeStepResult.BlockUnavailable unavailable) search.OnUnavailable(unavailable.Number);
        if (search.Result is null) return;

        UnavailableInfo = search.Result is AncestorSearchResult.Pruned pruned
            ? $"The client's blocks at and below height {pruned.Height}."
            : null;
        if (_locator.FindObstacle(search, _target, Status, MayHaveAnyOtherDriver) is { } obstacle)
        {
            StartOver(obstacle, now);
            return;
        }

        PayloadDeliveryCursor blocks = new(search, _heads.Known!.Unsafe);
        if (search.IsFork && _planner.FindReorgObstacle(blocks.Delivered.Number, _target, now) is { } hold)
        {
            StartOver(hold, now);
            return;
        }

        Enter(search.NeedsReorg ? new DriverState.Reorging(blocks) : new DriverState.Following(blocks));
        if (IsReorging) SetStatus(NodeState.Syncing, $"Reorging the client from block {blocks.Delivered.Number + 1}.", now);
    }

    private void HandleInElSync(ElSyncTracker tracker, NodeStepResult reply, Instant now)
    {
        switch (reply)
        {
            case NodeStepResult.Pushed pushed:
                OnPushedInElSync(tracker, pushed, now);
                break;
            case NodeStepResult.ForkchoiceUpdated { Response.Status: NodeStatusCode.Valid }:
                _locator.EndL1Check();
                FollowFrom(_gate.Last.Head);
                OnForkchoiceAccepted(Blocks!);
                break;
            case NodeStepResult.ForkchoiceUpdated updated:
                if (LacksBlock(updated.Response)) tracker.OnForkchoiceUpdated();
                else OnForkchoiceFailed(updated.Response, now);
                break;
        }
    }

    private void OnPushedInElSync(ElSyncTracker tracker, NodeStepResult.Pushed pushed, Instant now)
    {
        ClearRejections(pushed.Last);
        if (pushed.End == PushStopReason.Refused && !LacksBlock(pushed.Response!))
        {
            Fail(pushed.Response!, pushed.At, now);
            return;
        }

        if (!tracker.IsTesting) return;
        if (pushed.Last is { } accepted)
        {
            // Until it gets another head, op-reth can still move to its sync target, and so pass the next batch.
            FollowFrom(accepted);
            Blocks!.RequireForkchoice();
            _polls.Require();
        }
        else if (pushed.End == PushStopReason.Missing)
        {
            tracker.OnTestBlockMissing();
        }
        else if (pushed.End == PushStopReason.Detached)
        {
            EndElSync();   // its head was reorged out
            ForgetHeads();
        }
    }

    private void HandleWhileDelivering(PayloadDeliveryCursor blocks, NodeStepResult reply, Instant now)
    {
        switch (reply)
        {
            case NodeStepResult.Pushed pushed: OnPushed(blocks, pushed, now); break;
            case NodeStepResult.Confirmed confirmed: OnConfirmed(confirmed.Tags, now); break;
            case NodeStepResult.ForkchoiceUpdated updated: OnForkchoiceUpdated(blocks, updated.Response, now); break;
            case NodeStepResult.Compared compared: OnRejectionRechecked(compared.Ours); break;
            case NodeStepResult.BlockUnavailable unavailable: OnRejectionRechecked(unavailable.Ours); break;
            case NodeStepResult.BackfillRequested backfill:
                if (Refused is null) _elSync.OnBackfillNeeded();
                StartOver(RetryStatus.ForChain(NodeState.Waiting, backfill.Text, RetryStatus.UsualDelay), now);
                break;
        }
    }

    private void OnConfirmed(HeadTags tags, Instant now)
    {
        _planner.OnConfirmed(tags);
        if (tags != default && MayHaveOutdatedTags) _polls.Require();

        // An op-node that OpSync has not seen yet can have passed the chain's tags during a slow call.
        bool hasNewTag = (tags.Safe == _target.Safe && tags.Safe != _heads.Known?.Safe)
            || (tags.Finalized == _target.Finalized && tags.Finalized != _heads.Known?.Finalized);
        bool isAlone = _options.IsSoleDriver || _failover.IsAlone;
        if (tags != default && hasNewTag && !isAlone && _polls.HasElapsed(TagAgeMax, now)) _polls.Require();
    }

    private void OnPushed(PayloadDeliveryCursor blocks, NodeStepResult.Pushed pushed, Instant now)
    {
        ClearRejections(pushed.Last);
        if (pushed.Last is not null)
        {
            _polls.OnDelivered(now);
            _detached.OnAccepted();

            // The update repeats the client's own tags.
            if (_heads.Traits.ZeroHash == ZeroHashEffect.Stored && MayHaveOutdatedTags) _polls.Require();

            // The update lowers a safe head of the old branch, which another driver may have replaced during a slow call.
            if (IsReorging && MayHaveAnyOtherDriver && _polls.HasElapsed(TagAgeMax, now)) _polls.Require();
        }

        bool isCatchingUp = blocks.OnPushed(pushed) && (Status.State != NodeState.AtTip || IsFarBehind);
        if (isCatchingUp && !IsReorging && !_recovery.IsAwaitingRewind) SetStatus(NodeState.Syncing, "", now);
        if (pushed.End == PushStopReason.Refused) OnPayloadRefused(blocks, pushed.Response!, pushed.At, now);
        if (pushed.End == PushStopReason.Detached) OnDetached(blocks, isFirst: pushed.Count == 0, now);
    }

    /// <summary>Handles a stored block whose parent is not the client's block.</summary>
    private void OnDetached(PayloadDeliveryCursor blocks, bool isFirst, Instant now)
    {
        if (_detached.OnDetached(blocks, isFirst) is { } first)
        {
            blocks.RequireBackfill(first);
            return;
        }

        string text = $"The client's block {blocks.Delivered.Number} is not on the stored branch.";
        StartOver(_detached.Count > 1 ? new RetryStatus(NodeState.Waiting, text) : null, now);
    }

    /// <summary>Handles a payload response other than VALID.</summary>
    private void OnPayloadRefused(PayloadDeliveryCursor blocks, NodeRpcResponse response, BlockId? at, Instant now)
    {
        if (!LacksBlock(response))
        {
            Fail(response, at, now);
        }
        else if (TryDeferToElSync(now))
        {
            ForgetHeads();   // EL sync, or the wait for it, begins with a poll
        }
        else if (_recovery.TryForkchoiceFirst(blocks))
        {
            _polls.Require();
            blocks.RequireForkchoice();
        }
        else
        {
            string status = response.Status.ToString().ToUpperInvariant();
            string problem = $"The client returns {status} for block {at?.Number} although it has the parent.";
            StartOver(_recovery.Escalate(problem, blocks, _heads.Traits, now), now);
        }
    }

    private void OnForkchoiceUpdated(PayloadDeliveryCursor blocks, NodeRpcResponse response, Instant now)
    {
        if (response.Status == NodeStatusCode.Valid)
        {
            if (IsReorging) Enter(new DriverState.Following(blocks));
            OnForkchoiceAccepted(blocks);

            // No block is overdue for a client that lags, and polls would slow it further.
            if (_lag > 0) _polls.OnDelivered(now);
        }
        else if (!LacksBlock(response))
        {
            OnForkchoiceFailed(response, now);
        }
        else if (TryDeferToElSync(now))
        {
            ForgetHeads();   // EL sync, or the wait for it, begins with a poll
        }
        else
        {
            string problem = $"The client no longer has block {blocks.Delivered.Number}, which it had accepted.";
            StartOver(_recovery.Escalate(problem, blocks, _heads.Traits, now), now);
        }
    }

    private void OnForkchoiceAccepted(PayloadDeliveryCursor blocks)
    {
        if (!_recovery.IsAwaitingRewind) Head = blocks.Delivered;
        if (!_heads.HasAccepted) _polls.Require();   // only a poll shows that its head has really moved
        if (_gate.Last.Head != _heads.Known!.Unsafe) Ownership.OnHeadAccepted();
        _heads.OnAccepted(_gate.Last);
        _planner.OnAccepted(_gate.Last);
        blocks.OnForkchoiceAccepted();
    }

    private void OnForkchoiceFailed(NodeRpcResponse response, Instant now)
    {
        if (response.Status == NodeStatusCode.BadHeads)
        {
            _planner.OnRejected(_gate.Last, now);
            _gate.OnRejected();
        }

        Fail(response, _gate.Last.Head, now);
    }

    /// <summary>True for the responses to a block that the client lacks, or whose parent it lacks.</summary>
    private static bool LacksBlock(NodeRpcResponse response) =>
        response.Status is NodeStatusCode.Syncing or NodeStatusCode.Accepted;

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

    /// <summary>Clears the rejections that an accepted block disproves.</summary>
    private void ClearRejections(BlockId? accepted)
    {
        if (accepted is not { } block) return;
        if (block.Number >= Refused?.Number) Refused = null;
        _databaseFaults.OnAccepted(block);
    }

    /// <summary>Clears the rejection if the chain now has a different block at that height.</summary>
    private void OnRejectionRechecked(BlockId? canonical)
    {
        if (canonical is not null && canonical != Refused) Refused = null;
    }

    /// <summary>Handles a failed call or an INVALID response.</summary>
    private void Fail(NodeRpcResponse response, BlockId? at, Instant now)
    {
        if (ExplainDatabaseFault(response, at) is { } cause)
        {
            if (at == Refused) Refused = null;
            _elSync.OnRejected(now + RetryStatus.RepairDelay);
            EndElSync();
            StartOver(new RetryStatus(NodeState.Stopped, cause, RetryStatus.RepairDelay), now);
        }
        else if (response.Status == NodeStatusCode.Invalid && at is { } rejected)
        {
            OnInvalid(rejected, response.Text, now);
        }
        else if (response.Status == NodeStatusCode.TooDeep && Blocks?.CommonAncestor is { } ancestor)
        {
            const string Problem = "The client refuses the reorg because it is too deep.";
            StartOver(_recovery.AwaitRewind(ancestor.Block.Number, Problem, _heads.Traits, now), now);
        }
        else if (response.IsUnanswered)
        {
            // A poll shows whether the call took effect. The delay before a further retry is the next call's longer wait.
            ForgetSyncTarget();
            StartOver(new RetryStatus(Status.State, Status.Text, RetryStatus.ShortDelay), now);
        }
        else
        {
            ForgetSyncTarget();
            (NodeState state, string text) = NodeErrorMessages.Explain(NodeKind.Engine, response, at);
            TimeSpan? delay = state == NodeState.Unreachable ? ReconnectInterval : null;
            StartOver(new RetryStatus(state, text, delay), now);
        }
    }

    private string? ExplainDatabaseFault(NodeRpcResponse response, BlockId? at)
    {
        // A known rejection holds finality, so only its actual cause can clear it.
        if (at == Refused && DatabaseFaultDetector.IsCachedRejection(response)) return null;
        ulong? depth = _state is DriverState.Reorging reorg ? Head?.Number - reorg.Blocks.ForkPoint?.Number : null;
        return _databaseFaults.Explain(response, at, mayLackState: depth >= _heads.Traits.StatesMin);
    }

    private void OnInvalid(BlockId rejected, string reason, Instant now)
    {
        // Keep the first reason: later responses only say that the block was rejected before.
        if (rejected != Refused || RefusalText.Length == 0) RefusalText = reason;
        _rejection.OnRejected(rejected, Refused);
        Refused = rejected;
        _rejection.Postpone(now);
        _elSync.OnRejected(_rejection.ResendAt);
        _polls.Require();   // a rejection does not prove that it still has that head
        if (Blocks is { } blocks && blocks.Delivered != rejected)
        {
            blocks.RequireForkchoice();   // op-reth continues after a forkchoice update below the block
            return;
        }

        EndElSync();
        ForgetHeads();
    }

    /// <summary>After a failure, a client in EL sync gets a new target, and its stall timer starts again.</summary>
    private void ForgetSyncTarget()
    {
        _progress.OnFailed();
        if (_state is DriverState.ElSync elSync) elSync.Tracker.OnFailed();
    }

    /// <summary>Like <see cref="ForgetHeads"/>, and delays the poll if there is a retry status.</summary>
    private void StartOver(RetryStatus? retry, Instant now)
    {
        ForgetHeads();
        if (retry is not null) BackOff(retry.State, retry.Text, now, retry.Delay, retry.YieldsToTip && _tip.IsEnabled);
    }

    /// <summary>Forgets the client's heads and position, so that the next step is a poll.</summary>
    private void ForgetHeads()
    {
        _heads.Reset();
        ForgetPosition();
    }

    /// <summary>Returns to Unknown. Only EL sync continues, because it depends on no position and can take days.</summary>
    private void ForgetPosition()
    {
        _planner.OnPositionLost();
        if (Blocks?.SinceForkchoice > 0) _heads.OnBatchAbandoned();
        if (_state is not DriverState.ElSync) Enter(new DriverState.Unknown());
    }

    private void LocateFrom(BlockId block) => Enter(new DriverState.Locating(new CommonAncestorSearch(block, _options.Genesis)));

    private void FollowFrom(BlockId head) => Enter(new DriverState.Following(new PayloadDeliveryCursor(head)));

    private void BeginElSync(Instant now)
    {
        _elSync.OnBegun();
        _progress.Restart(now);
        Enter(new DriverState.ElSync(new ElSyncTracker(_options, _heads, _progress)));
    }

    private void EndElSync()
    {
        if (_state is DriverState.ElSync) Enter(new DriverState.Unknown());
    }

    private void Enter(DriverState next)
    {
        if (!_state.MayBecome(next))
        {
            throw new InvalidOperationException($"The driver cannot go from {_state.GetType().Name} to {next.GetType().Name}.");
        }

        _state = next;
    }
}
