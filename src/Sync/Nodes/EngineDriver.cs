using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Drives an execution client through the Engine API: selects the next payloads and forkchoice update.</summary>
/// <remarks>
/// <code>
/// poll ─► common ancestor ─► payloads, forkchoice update every 32 ──► at the tip
///   ▲                                                                     │
///   └───── after a failure, periodically, and after a reorg ◄─────────────┘
/// </code>
/// Safe and finalized blocks come from the trusted sources, and are sent only once the client has them (<see
/// cref="SafeFinalizedTracker"/>).
/// </remarks>
public sealed class EngineDriver : NodeDriver
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ShortPollInterval = TimeSpan.FromSeconds(2);

    /// <summary>Retry interval while the client refuses connections, which is cheap to detect.</summary>
    private static readonly TimeSpan ReconnectInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Interval for resending a rejected block. The client may have been upgraded, and a repeated rejection is cheap.
    /// </summary>
    private static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(10);

    /// <summary>Delay before the status recommends a rewind, which discards blocks and is therefore the last resort.</summary>
    private static readonly TimeSpan RewindAdviceDelay = TimeSpan.FromSeconds(15);

    /// <summary>Retry delay while the canonical chain is changing.</summary>
    private static readonly TimeSpan ShortDelay = TimeSpan.FromMilliseconds(250);

    private readonly EngineDriverOptions _options;
    private readonly ElSyncTracker _elSync;
    private readonly PayloadDeliveryCursor _blocks;
    private readonly ClientHeads _heads = new();
    private readonly DriverFailover _failover;

    private Instant _polledAt;
    private bool _mustPoll;
    private bool _isChecked;
    private bool _hasTrustedHeads;               // a trusted source supplies the safe or finalized head
    private CommonAncestorSearch? _common;
    private ulong? _unavailableHeight;                // the query for this height failed
    private bool _isDoubtful;              // the client is ahead, or its blocks were just reorged out
    private bool _keepsOldBranch;                  // it keeps reorged-out blocks until it gets new ones

    private ulong _extraRewindDepth;                 // how far below the assumed common ancestor to resume
    private int _syncingResponses;
    private int _resends;       // unexpected SYNCING responses; resends that they caused
    private (BlockId Top, Instant Until) _rejectionRecheck;
    private Instant _resendAt;       // when the rejected block is sent again
    private (ulong To, Instant Since)? _pendingRewind;   // a rewind that the client does not perform

    public EngineDriver(EngineDriverOptions options, Instant now) : base(now)
    {
        _options = options;
        _elSync = new ElSyncTracker(options);
        _blocks = new PayloadDeliveryCursor(options);
        _failover = new DriverFailover(options);
        Refused = options.Refused;
        if (Refused is not null) Reconnects++;   // it may have been upgraded while OpSync was down
    }

    /// <summary>True while the client reports progress in execution-layer sync.</summary>
    public bool IsElSyncAdvancing(Instant now) => _elSync.IsAdvancing(now);

    public override bool IsSoleDriver => _failover.IsAlone;

    /// <summary>True between an accepted payload and its forkchoice update, unless the client has rejected a block.</summary>
    public bool IsForkchoicePending => _blocks.SinceForkchoice > 0 && Refused is null;

    public override bool IsReorging => _blocks.IsReorging;

    /// <inheritdoc cref="DriverFailover.Latest"/>
    public Failover? LatestFailover => _failover.Latest;

    public override (BlockId? Safe, BlockId? Finalized) SafeAndFinalized =>
        _heads.Known is { } heads ? (heads.Safe, heads.Finalized) : base.SafeAndFinalized;

    /// <inheritdoc cref="DriverFailover.OnOpNodeAtTip"/>
    public void OnOpNodeAtTip(Instant now) => _failover.OnOpNodeAtTip(now);

    protected override void OnReconnected() => _resendAt = default;

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        switch (reply)
        {
            case NodeStepResult.HeadsReported reported: OnHeadsReported(reported, now); break;
            case NodeStepResult.Found found:
                _isChecked = true;
                if (found.Heads.Unsafe != _heads.Known!.Unsafe) _common = Compare(found.Heads.Unsafe.Number);
                break;
            case NodeStepResult.Compared both when _common is { } common:
                common.OnCompared(both.Theirs, both.Ours);
                if (both.Number <= _unavailableHeight)
                {
                    _unavailableHeight = null;
                    UnavailableInfo = null;
                }

                OnCompared(common, now);
                break;
            case NodeStepResult.BlockUnavailable unavailable when _common is { } common:
                common.OnUnavailable(unavailable.Ours);
                _unavailableHeight = unavailable.Number;
                UnavailableInfo = $"The client's blocks at and below height {unavailable.Number}.";
                OnCompared(common, now);
                break;
            case NodeStepResult.Compared both: Review(both.Ours); break;
            case NodeStepResult.BlockUnavailable unavailable: Review(unavailable.Ours); break;
            case NodeStepResult.Confirmed confirmed: _heads.OnConfirmation(confirmed.Theirs, now); break;
            case NodeStepResult.Unconfirmed: _heads.Assume(); break;
            case NodeStepResult.Pushed pushed: OnPushed(pushed, now); break;
            case NodeStepResult.Resent resent:
                _resendAt = now + ResendInterval;
                if (resent.Response is null or { Status: NodeStatusCode.Valid }) Refused = null;
                break;
            case NodeStepResult.ForkchoiceUpdated updated: OnForkchoiceUpdated(updated.Response, now); break;
            case NodeStepResult.Outdated:
                Reset();
                if (_elSync.IsOffering) _elSync.End();   // its head is not stored: backfill what it needs
                else _elSync.OnFailed();
                BackOff(Status.State, Status.Text, now, ShortDelay);
                break;
            case NodeStepResult.BackfillRequested backfill:
                Reset();   // it may get blocks elsewhere in the meantime
                BackOff(NodeState.Waiting, backfill.Text, now, ShortPollInterval);
                break;
            case NodeStepResult.Failed failed:
                _failover.OnUnreachable();
                Fail(failed.Response, null, now);
                break;
        }
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now)
    {
        if (_heads.Known is not { } heads || _mustPoll) return new NodeStep.GetHeads();

        // Fork choice hides a block that clients rejected. Only a new attempt shows that this client was upgraded.
        if (Refused is { } rejected && now >= _resendAt && !(tip?.Top.Number >= rejected.Number)
            && heads.Unsafe.Number + 1 == rejected.Number)
        {
            return new NodeStep.Resend(rejected);
        }

        if (tip is not { } known) return Postpone("No blocks are stored for this node yet.", now);

        bool isReorgedOut = _heads.Relation is HeadRelation.Left or HeadRelation.Replaced;
        if (!_failover.MayDrive(known.Top, isReorgedOut, now)) return Observe(heads, known.Top, now);
        if (_heads.MayLoseTags && known.Finalized is null)
            return Postpone("Queries for the client's safe and finalized blocks fail. An update would erase them.", now);
        if (_elSync.IsOn || (_blocks.Delivered is null && _elSync.TryBegin(heads, known.Top, now)))
        {
            SetStatus(NodeState.Syncing, _elSync.Describe(now), now);
            NodeStep step = _elSync.Next(known.Top, now);
            if (step is not NodeStep.UpdateForkchoice forkchoice) return step;
            _failover.OnForkchoiceSent(forkchoice);
            return _heads.SetPending(forkchoice);
        }

        if (_blocks.Delivered is not { } taken)
        {
            _hasTrustedHeads = known.Safe is not null || known.Finalized is not null;
            if (_options.ChecksHeads && !_isChecked && !_hasTrustedHeads) return new NodeStep.FindHeads(heads);
            _common ??= Compare(Resume(heads));
            return new NodeStep.Compare(_common.Next(known.Top.Number));
        }

        bool isReorged = taken.Number >= known.Top.Number && taken != known.Top;   // the chain has reorged
        if (isReorged) Reset();
        if (isReorged || IsPollDue(now)) return new NodeStep.GetHeads();
        NodeStep? next = _blocks.Next(known.Top, now < _resendAt ? Refused?.Number : null) ?? _heads.Next(_blocks, known, now);
        if (next is NodeStep.UpdateForkchoice update) _failover.OnForkchoiceSent(update);
        return next ?? Wait(taken, known.Top, now);
    }

    private NodeStep Postpone(string why, Instant now)
    {
        SetStatus(NodeState.Waiting, why, now);
        TimeSpan left = ShortPollInterval - (now - _polledAt);
        return left > TimeSpan.Zero ? new NodeStep.Wait(left, WakesOnUpdate: true) : new NodeStep.GetHeads();
    }

    private bool IsPollDue(Instant now) => _blocks.SinceForkchoice == 0
        ? now - _polledAt >= _failover.PollInterval + _failover.PollDeferral
        : now - _polledAt >= _failover.PollInterval && _failover.PollDeferral > TimeSpan.Zero && !_blocks.IsReorging;

    /// <summary>Polls the client without driving it, because another driver is or may be active.</summary>
    private NodeStep Observe(NodeHeads heads, BlockId top, Instant now)
    {
        if (_failover.IsStandby)
        {
            SetStatus(
                NodeState.Standby, "Another driver advances this client. OpSync takes over if its head stalls.", now);
        }
        else if (heads.Progress is not null)
        {
            SetStatus(NodeState.Syncing, _elSync.Describe(now), now);
        }
        else if (heads.Unsafe == top)
        {
            SetStatus(NodeState.AtTip, "", now);
        }

        TimeSpan delay = _failover.PollInterval - (now - _polledAt);
        return delay > TimeSpan.Zero ? new NodeStep.Wait(delay, WakesOnUpdate: false) : new NodeStep.GetHeads();
    }

    private NodeStep Wait(BlockId taken, BlockId top, Instant now)
    {
        if (taken.Number < top.Number)
        {
            // The client rejected the next block. Any chain update may have replaced that block.
            if (_rejectionRecheck.Top != top || now >= _rejectionRecheck.Until)
            {
                _rejectionRecheck = (top, now + BackoffMax);
                return new NodeStep.Compare(taken.Number + 1);
            }

            SetStatus(NodeState.Stopped, Refusal, now);
        }
        else if (_keepsOldBranch)
        {
            SetStatus(
                NodeState.Waiting, $"Blocks above {taken.Number} were reorged out. The client follows with the next block.", now);
        }
        else
        {
            SetStatus(NodeState.AtTip, "", now);
        }

        TimeSpan untilPoll = _failover.PollInterval + _failover.PollDeferral - (now - _polledAt);
        TimeSpan untilResend = _resendAt - now;
        return new NodeStep.Wait(
            (taken.Number < top.Number || (Refused is not null && now < _resendAt)) && untilResend < untilPoll
                ? untilResend : untilPoll,
            WakesOnUpdate: true, taken == top && !_keepsOldBranch ? taken : null);
    }

    private string Refusal =>
        $"The client rejects block {Refused?.Number} {Refused?.Hash} as invalid: {RefusalText}. If other nodes have that "
            + "block, upgrade it or correct the hardfork times in its genesis. The block is resent every 10 s.";

    /// <summary>Clears the rejection if the chain now has a different block at that height.</summary>
    private void Review(BlockId? ours)
    {
        if (ours is { } other && other != Refused) Refused = null;
    }

    private CommonAncestorSearch Compare(ulong newest) => new(newest, _options.Genesis, _extraRewindDepth);

    /// <summary>
    /// Returns the height to resume from. After a restart, some clients report a head that they have not executed and accept
    /// nothing above it, so known blocks are resent, from further down each time.
    /// </summary>
    private ulong Resume(NodeHeads heads)
    {
        ulong back = _resends == 0 ? 0 : 1UL << Math.Min(10, _resends + 1);
        return heads.Unsafe.Number - Math.Min(back, heads.Unsafe.Number - Math.Min(_options.Genesis, heads.Unsafe.Number));
    }

    private void OnHeadsReported(NodeStepResult.HeadsReported polled, Instant now)
    {
        NodeHeads heads = polled.Heads;
        _polledAt = now;
        _mustPoll = false;
        _elSync.OnHeads(heads, now);
        _failover.OnHeads(heads, _elSync.IsOn || heads.Progress is not null, now);

        // On standby no payload is sent, so only the client's head shows that it was upgraded.
        if (_failover.IsStandby && polled.Relation == HeadRelation.Canonical && heads.Unsafe.Number >= Refused?.Number)
            Refused = null;
        switch (_heads.OnHeads(polled, _blocks))
        {
            case HeadsComparison.AsSent:
                if (_heads.HasAccepted) _pendingRewind = null;   // otherwise its head merely has not changed
                break;
            case HeadsComparison.Kept:
                _keepsOldBranch = true;
                Head = heads.Unsafe;
                _pendingRewind = null;
                _blocks.OnBranchKept();
                break;
            case var comparison:
                if (comparison == HeadsComparison.Unmoved)
                {
                    AwaitRewind((_blocks.IsFork ? _blocks.CommonAncestor : heads.Unsafe)!.Value.Number,
                        $"The client returns VALID for new blocks, but its head stays at block {heads.Unsafe.Number}.", now);
                }

                _common = null;
                _keepsOldBranch = false;
                Head = heads.Unsafe;
                _blocks.Reset();
                break;
        }
    }

    private void OnCompared(CommonAncestorSearch common, Instant now)
    {
        if (!common.IsOver) return;
        NodeHeads heads = _heads.Known!;
        if (common.Found is { } found && (!common.IsAhead || _heads.Relation == HeadRelation.Left))
        {
            _common = null;
            _isDoubtful = false;
            _blocks.Begin(common, heads.Unsafe.Number);
            if (_blocks.IsFork && !_hasTrustedHeads && !heads.AreTagsKnown)
            {
                Reset();
                const string Why =
                    "The client needs a reorg, which is postponed because the query for its finalized block fails.";
                BackOff(NodeState.Waiting, Why, now, ShortPollInterval);
                return;
            }

            if (_blocks.IsFork && !_hasTrustedHeads && heads.Finalized?.Number > found.Number)
            {
                Reset();
                string why = $"The client finalized block {heads.Finalized.Value.Number}, which is not on the stored chain. "
                    + "Configure a trusted source (chains[].source) to decide which branch is canonical.";
                BackOff(NodeState.Stopped, why, now, ShortPollInterval);
                return;
            }

            if (_blocks.IsFork)
                SetStatus(NodeState.Syncing, $"Reorging the client from block {found.Number + 1}.", now);
            return;
        }

        Reset();
        if (common.IsAhead && _heads.Relation != HeadRelation.Unknown && !_isDoubtful)
        {
            // The chain reached the client's head a moment ago. If it has reorged since, the next poll shows that.
            _isDoubtful = true;
            BackOff(Status.State, Status.Text, now, ShortDelay);
        }
        else if (common.IsAhead)
        {
            _isDoubtful = false;
            string text = $"The client is at block {heads.Unsafe.Number}, ahead of OpSync at {common.Found!.Value.Number}.";
            BackOff(NodeState.Ahead, text, now, ShortPollInterval);
        }
        else if (common.HasLost)
        {
            BackOff(NodeState.Starting, "The client has just lost blocks.", now);
        }
        else if (common.IsUnavailable)
        {
            BackOff(NodeState.Waiting, "Block queries to the client fail.", now);
        }
        else
        {
            BackOff(
                NodeState.Stopped,
                "The client shares no block with this chain. Check whether it has another genesis.", now, BackoffMax);
        }
    }

    private void OnPushed(NodeStepResult.Pushed pushed, Instant now)
    {
        if (pushed.Last?.Number >= Refused?.Number) Refused = null;
        if (_elSync.IsOn)
        {
            if (pushed.End == PushStopReason.Refused && !ElSyncTracker.Accepts(pushed.Response!))
                OnRefused(pushed.Response!, pushed.At, now);
            else if (!_elSync.IsOffering) _elSync.OnPushed();
            else OnOffered(pushed);
            return;
        }

        if (pushed.Last is not null) _keepsOldBranch = false;
        if (_blocks.OnPushed(pushed))
        {
            _syncingResponses = 0;
            _resends = 0;
            _extraRewindDepth = 0;
            ResetBackoff();
            bool isBehind = Status.State != NodeState.AtTip || pushed.Count >= EngineDriverOptions.ForkchoiceInterval;
            if (isBehind && !_blocks.IsReorging) SetStatus(NodeState.Syncing, "", now);
        }

        if (pushed.End == PushStopReason.Refused) OnRefused(pushed.Response!, pushed.At, now);
        if (pushed.End != PushStopReason.Detached || _blocks.TryLower(pushed.Count == 0)) return;
        ulong at = _blocks.Delivered!.Value.Number;
        bool isAgain = _blocks.Detached > 1;
        Reset();
        if (isAgain) BackOff(NodeState.Waiting, $"The client's block {at} is not on the stored branch.", now);
    }

    /// <summary>Handles the response of a client whose EL sync stalled and that was sent the block after its head.</summary>
    private void OnOffered(NodeStepResult.Pushed pushed)
    {
        if (pushed.End == PushStopReason.Missing) _elSync.OnMissing();
        if (pushed.Last is null && pushed.End != PushStopReason.Detached) return;
        _elSync.End();
        if (pushed.Last is { } taken) _blocks.Begin(taken);
        else Reset();   // its head was reorged out
    }

    /// <summary>Handles a payload response other than VALID.</summary>
    private void OnRefused(NodeRpcResponse response, BlockId? at, Instant now)
    {
        string statusText = response.Status.ToString().ToUpperInvariant();
        if (!ElSyncTracker.Accepts(response))
        {
            Fail(response, at, now);
        }
        else if (TryDeferToElSync(now) || TryDeeper())
        {
            Reset();
        }
        // op-geth needs a forkchoice update first.
        else if (_syncingResponses == 0)
        {
            _syncingResponses = 1;
            _mustPoll = true;
            _blocks.NeedsForkchoice = true;
        }
        else
        {
            Repeat($"The client returns {statusText} for block {at?.Number} although it has the parent.", now);
        }
    }

    /// <summary>
    /// Returns true if the common ancestor was only assumed, because the client has pruned that height, and turned out to be
    /// wrong. The next attempt starts further down.
    /// </summary>
    private bool TryDeeper()
    {
        if (_blocks is not { IsBlind: true, IsFork: true, CommonAncestor: { } shared }) return false;
        _extraRewindDepth = shared.Number > _options.Genesis ? Math.Max(1, 4 * _extraRewindDepth) : 0;
        return _extraRewindDepth > 0;
    }

    /// <summary>
    /// Returns true if a client that responds SYNCING is in EL sync. It is retried soon, because it may only be reporting so.
    /// </summary>
    private bool TryDeferToElSync(Instant now)
    {
        if (_elSync.TryBegin(now)) return true;
        if (_heads.Known?.Progress is null) return false;
        TryDeeper();
        BackOff(NodeState.Syncing, _elSync.Describe(now), now, ElSyncTracker.ResendInterval);
        return true;
    }

    private void OnForkchoiceUpdated(NodeRpcResponse response, Instant now)
    {
        BlockId head = _heads.PendingHead;
        if (response.Status == NodeStatusCode.Valid)
        {
            if (_elSync.IsOn)
            {
                _isChecked = true;
                _blocks.Begin(head);
                _elSync.End();
            }

            Head = head;
            _mustPoll |= _heads.Accept();
            _blocks.OnForkchoiceAccepted();
        }
        else if (ElSyncTracker.Accepts(response))
        {
            if (_elSync.IsOn) _elSync.OnForkchoiceUpdated();
            else if (TryDeferToElSync(now) || TryDeeper()) Reset();
            else Repeat($"The client no longer has block {head.Number}, which it had accepted.", now);
        }
        else
        {
            if (response.Status == NodeStatusCode.BadHeads) _heads.Refuse(now);
            Fail(response, head, now);
        }
    }

    /// <summary>Starts over from a poll: immediately at first, then with a backoff.</summary>
    private void Repeat(string text, Instant now)
    {
        bool isFork = _blocks.IsFork;
        bool isEmpty = _blocks.Delivered?.Number == _options.Genesis;
        if (!isFork) _resends++;
        if (++_syncingResponses > 2 && isFork)
        {
            AwaitRewind(_blocks.CommonAncestor!.Value.Number, text, now);
        }
        else if (_syncingResponses > 2)
        {
            BackOff(NodeState.Refusing, text + (isEmpty && Client == ClientName.Geth
                ? " op-geth does this with an empty database unless it runs with --syncmode=full."
                : " It may be in execution-layer sync. If this persists, restart it."), now);
        }

        Reset();
    }

    /// <summary>
    /// Handles a client that does not reorg to a block. After a delay, the status recommends a manual rewind, which the Engine
    /// API cannot perform.
    /// </summary>
    private void AwaitRewind(ulong to, string why, Instant now)
    {
        if (_pendingRewind?.To != to) _pendingRewind = (to, now);
        if (now - _pendingRewind.Value.Since < RewindAdviceDelay)
            BackOff(NodeState.Waiting, $"{why} Retrying.", now, ShortPollInterval);
        else BackOff(NodeState.Stopped, $"{why} {RewindAdvice.Describe(Client, to)}", now, PollInterval);
    }

    private void Fail(NodeRpcResponse response, BlockId? at, Instant now)
    {
        if (response.Status == NodeStatusCode.Invalid && at is { } refused)
        {
            // Keep the first reason: later responses only say that the block was rejected before.
            if (refused != Refused || RefusalText.Length == 0) RefusalText = response.Text;
            Refused = refused;
            _resendAt = now + ResendInterval;
            _blocks.NeedsForkchoice = true;   // op-reth continues after a forkchoice update below the block
            _mustPoll = true;          // a rejection does not prove that it still has that head
            if (_elSync.IsOn || refused == _blocks.Delivered) Reset();
            _elSync.OnRejected(_resendAt);
            return;
        }

        if (response.Status == NodeStatusCode.TooDeep && _blocks.CommonAncestor is { } shared)
        {
            AwaitRewind(shared.Number, $"The client refuses to reorg to block {shared.Number}: the reorg is too deep.", now);
            Reset();
            return;
        }

        Reset();
        _elSync.OnFailed();
        (NodeState state, string why) = NodeErrorMessages.Explain(NodeKind.Engine, response, at);
        BackOff(state, why, now, response.Status == NodeStatusCode.Unreachable ? ReconnectInterval : null);
    }

    private void Reset()
    {
        _common = null;
        _keepsOldBranch = false;
        _blocks.Reset();
        _heads.Reset();
    }
}
