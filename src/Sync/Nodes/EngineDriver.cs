using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Drives an execution client by the Engine API: which payload comes next, and which heads it is told.</summary>
/// <remarks>
/// <code>
/// look ──► common block ──► payloads, a forkchoice after every 32 ──► at the tip
///   ▲                                                                     │
///   └───── after a failure, now and then, and when the chain has changed ◄┘
/// </code>
/// What is named as safe or finalized stands on the trusted source's chain, and the client has it
/// (<see cref="SafeFinalizedTracker"/>). What the client itself calls so is never repeated to it:
/// it may be of a branch that L1 has left.
/// </remarks>
public sealed class EngineDriver : NodeDriver
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ShortPollInterval = TimeSpan.FromSeconds(2);

    /// <summary>To find out that nobody listens yet costs nothing.</summary>
    private static readonly TimeSpan ReconnectInterval = TimeSpan.FromSeconds(1);

    /// <summary>A block that it called invalid is offered again after this time. It may have been restarted or upgraded, and its
    /// answer costs nothing.</summary>
    private static readonly TimeSpan ResendInterval = TimeSpan.FromSeconds(10);

    /// <summary>A person hears how to take a client back, which throws blocks away, after so long in which nothing else
    /// helped.</summary>
    private static readonly TimeSpan RewindAdviceDelay = TimeSpan.FromSeconds(15);

    /// <summary>The store is about to change, or has just done so.</summary>
    private static readonly TimeSpan ShortDelay = TimeSpan.FromMilliseconds(250);

    private readonly EngineDriverOptions _options;
    private readonly ElSyncTracker _elSync;
    private readonly PayloadDeliveryCursor _blocks;
    private readonly ClientHeads _heads = new();
    private readonly DriverFailover _failover;

    private Instant _polledAt;
    private bool _mustPoll, _isChecked;
    private bool _hasTrustedHeads;               // a trusted source tells what is safe
    private CommonAncestorSearch? _common;
    private ulong? _unavailableHeight;                // it did not say which block it has at this height
    private bool _isDoubtful;              // it is ahead, or the chain has just left its blocks
    private bool _keepsOldBranch;                  // it keeps blocks that the chain has left until new ones come

    private ulong _deeper;                 // blocks below the one that both may share, where it lacked that
    private int _syncings, _resends;       // answers SYNCING to what it should know; times that it got blocks again for it
    private (BlockId Top, Instant Until) _barred;
    private Instant _resendAt;       // when it gets the block again that it called invalid
    private (ulong To, Instant Since)? _pendingRewind;   // it should go back to a block, and does not

    public EngineDriver(EngineDriverOptions options, Instant now) : base(now)
    {
        (_options, _elSync, _blocks, _failover) =
            (options, new ElSyncTracker(options), new PayloadDeliveryCursor(options), new DriverFailover(options));
        Refused = options.Refused;
        if (Refused is not null) Reconnects++;   // it may have been mended while nobody looked
    }

    /// <summary>True while the client reports progress in execution-layer sync.</summary>
    public bool IsElSyncAdvancing(Instant now) => _elSync.IsAdvancing(now);

    public override bool IsSoleDriver => _failover.IsAlone;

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
            case NodeStepResult.Looked reported: OnHeadsReported(reported, now); break;
            case NodeStepResult.Found found:
                _isChecked = true;
                if (found.Heads.Unsafe != _heads.Known!.Unsafe) _common = Compare(found.Heads.Unsafe.Number);
                break;
            case NodeStepResult.Compared both when _common is { } common:
                common.OnCompared(both.Theirs, both.Ours);
                if (both.Number <= _unavailableHeight) (_unavailableHeight, UnavailableInfo) = (null, null);
                OnCompared(common, now);
                break;
            case NodeStepResult.Untold unavailable when _common is { } common:
                common.OnUnavailable(unavailable.Ours);
                (_unavailableHeight, UnavailableInfo) =
                    (unavailable.Number, $"Which blocks it has from {unavailable.Number} down.");
                OnCompared(common, now);
                break;
            case NodeStepResult.Compared both: Review(both.Ours); break;
            case NodeStepResult.Untold unavailable: Review(unavailable.Ours); break;
            case NodeStepResult.Confirmed confirmed: _heads.OnConfirmation(confirmed.Theirs, now); break;
            case NodeStepResult.Unconfirmed: _heads.Assume(); break;
            case NodeStepResult.Pushed pushed: OnPushed(pushed, now); break;
            case NodeStepResult.Resent resent:
                _resendAt = now + ResendInterval;
                if (resent.Response is null or { Status: NodeStatusCode.Valid }) Refused = null;
                break;
            case NodeStepResult.Chosen updated: OnForkchoiceUpdated(updated.Response, now); break;
            case NodeStepResult.Outdated:
                Reset();
                if (_elSync.IsOffering) _elSync.End();   // its own head is not stored here: what it lacks has to be fetched
                else _elSync.OnFailed();
                BackOff(Status.State, Status.Text, now, ShortDelay);
                break;
            case NodeStepResult.Ordered backfill:
                Reset();   // meanwhile it may get blocks from elsewhere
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
        if (_heads.Known is not { } heads || _mustPoll) return new NodeStep.Look();

        // Fork choice hides a block that clients rejected. Only a new attempt shows that this client was upgraded.
        if (Refused is { } rejected && now >= _resendAt && !(tip?.Top.Number >= rejected.Number)
            && heads.Unsafe.Number + 1 == rejected.Number) return new NodeStep.Resend(rejected);
        if (tip is not { } known)
        {
            SetStatus(NodeState.Waiting, "No block that it may have is stored here yet.", now);
            TimeSpan left = ShortPollInterval - (now - _polledAt);
            return left > TimeSpan.Zero ? new NodeStep.Wait(left, WakesOnUpdate: true) : new NodeStep.Look();
        }

        bool isReorgedOut = _heads.Relation is HeadRelation.Left or HeadRelation.Replaced;
        if (!_failover.MayDrive(known.Top, isReorgedOut, now)) return Observe(heads, known.Top, now);
        if (_elSync.IsOn || _blocks.Delivered is null && _elSync.TryBegin(heads, known.Top, now))
        {
            SetStatus(NodeState.Syncing, _elSync.Describe(now), now);
            NodeStep step = _elSync.Next(known.Top, now);
            if (step is not NodeStep.Choose forkchoice) return step;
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

        bool isReorged = taken.Number >= known.Top.Number && taken != known.Top;   // the chain has gone over to another branch
        if (isReorged) Reset();
        if (isReorged || IsPollDue(now)) return new NodeStep.Look();
        NodeStep? next = _blocks.Next(known.Top, now < _resendAt ? Refused?.Number : null) ?? _heads.Next(_blocks, known, now);
        if (next is NodeStep.Choose update) _failover.OnForkchoiceSent(update);
        return next ?? Wait(taken, known.Top, now);
    }

    private bool IsPollDue(Instant now) => _blocks.SinceForkchoice == 0
        ? now - _polledAt >= _failover.PollInterval + _failover.PollDeferral
        : now - _polledAt >= _failover.PollInterval && _failover.PollDeferral > TimeSpan.Zero && !_blocks.IsReorging;

    /// <summary>Somebody else may drive the client, or does so: it is told nothing.</summary>
    private NodeStep Observe(NodeHeads heads, BlockId top, Instant now)
    {
        if (_failover.IsStandby)
            SetStatus(
                NodeState.Standby, "Somebody else drives it. OpSync looks on, and takes over when its head stands still.", now);
        else if (heads.Progress is not null) SetStatus(NodeState.Syncing, _elSync.Describe(now), now);
        else if (heads.Unsafe == top) SetStatus(NodeState.AtTip, "", now);
        TimeSpan delay = _failover.PollInterval - (now - _polledAt);
        return delay > TimeSpan.Zero ? new NodeStep.Wait(delay, WakesOnUpdate: false) : new NodeStep.Look();
    }

    private NodeStep Wait(BlockId taken, BlockId top, Instant now)
    {
        if (taken.Number < top.Number)
        {
            // The next block is the one that it called invalid. With any news the chain may have another one there.
            if (_barred.Top != top || now >= _barred.Until)
            {
                _barred = (top, now + BackoffMax);
                return new NodeStep.Compare(taken.Number + 1);
            }

            SetStatus(NodeState.Stopped, Refusal, now);
        }
        else if (_keepsOldBranch)
        {
            SetStatus(
                NodeState.Waiting, $"The chain has left its blocks above {taken.Number}. It follows with the next new one.", now);
        }
        else
        {
            SetStatus(NodeState.AtTip, "", now);
        }

        TimeSpan untilPoll = _failover.PollInterval + _failover.PollDeferral - (now - _polledAt), untilResend = _resendAt - now;
        return new NodeStep.Wait(
            (taken.Number < top.Number || Refused is not null && now < _resendAt) && untilResend < untilPoll
                ? untilResend : untilPoll,
            WakesOnUpdate: true, taken == top && !_keepsOldBranch ? taken : null);
    }

    private string Refusal =>
        $"It calls block {Refused?.Number} {Refused?.Hash} invalid: {RefusalText}. If other nodes have that "
            + "block, upgrade it, or correct the fork times of its genesis. It is offered the block again every few seconds.";

    /// <summary>The block that the chain has in place of one that the client called invalid.</summary>
    private void Review(BlockId? ours)
    {
        if (ours is { } other && other != Refused) Refused = null;
    }

    private CommonAncestorSearch Compare(ulong newest) => new(newest, _options.Genesis, _deeper);

    /// <summary>Where to go on. After a restart some clients name a newest block that they have not run yet, and take nothing
    /// above it. So blocks that they have are sent again, from further down each time.</summary>
    private ulong Resume(NodeHeads heads)
    {
        ulong back = _resends == 0 ? 0 : 1UL << Math.Min(10, _resends + 1);
        return heads.Unsafe.Number - Math.Min(back, heads.Unsafe.Number - Math.Min(_options.Genesis, heads.Unsafe.Number));
    }

    private void OnHeadsReported(NodeStepResult.Looked polled, Instant now)
    {
        NodeHeads heads = polled.Heads;
        (_polledAt, _mustPoll) = (now, false);
        _elSync.OnHeads(heads, now);
        _failover.OnHeads(heads, _elSync.IsOn || heads.Progress is not null, now);
        switch (_heads.OnHeads(polled, _blocks))
        {
            case HeadsComparison.AsSent:
                if (_heads.HasAccepted) _pendingRewind = null;   // else it only stands where it stood
                break;
            case HeadsComparison.Kept:
                (_keepsOldBranch, Head, _pendingRewind) = (true, heads.Unsafe, null);
                _blocks.OnBranchKept();
                break;
            case var comparison:
                if (comparison == HeadsComparison.Unmoved)
                    AwaitRewind((_blocks.IsFork ? _blocks.CommonAncestor : heads.Unsafe)!.Value.Number,
                        $"It calls new blocks valid, but its head stays at block {heads.Unsafe.Number}.", now);
                (_common, _keepsOldBranch, Head) = (null, false, heads.Unsafe);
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
            (_common, _isDoubtful) = (null, false);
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
                string why = $"It has finalized block {heads.Finalized.Value.Number}, which is not on the stored chain. Only a "
                    + "trusted source (chains[].source) can say which of them is dead.";
                BackOff(NodeState.Stopped, why, now, ShortPollInterval);
                return;
            }

            if (_blocks.IsFork)
                SetStatus(NodeState.Syncing, $"It goes over to another branch from block {found.Number + 1} on.", now);
            return;
        }

        Reset();
        if (common.IsAhead && _heads.Relation != HeadRelation.Unknown && !_isDoubtful)
        {
            // A moment ago the chain was as high as its block. If the chain has gone back since, another look shows it.
            _isDoubtful = true;
            BackOff(Status.State, Status.Text, now, ShortDelay);
        }
        else if (common.IsAhead)
        {
            _isDoubtful = false;
            string text = $"It has block {heads.Unsafe.Number}, and OpSync brings it to {common.Found!.Value.Number} only.";
            BackOff(NodeState.Ahead, text, now, ShortPollInterval);
        }
        else if (common.HasLost)
        {
            BackOff(NodeState.Starting, "It has fewer blocks than a moment ago.", now);
        }
        else if (common.IsUnavailable)
        {
            BackOff(NodeState.Waiting, "It does not say which blocks it has.", now);
        }
        else
        {
            BackOff(
                NodeState.Stopped, "None of its blocks is on this chain: was it set up with another genesis?", now, BackoffMax);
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
            (_syncings, _resends, _deeper) = (0, 0, 0);
            ResetBackoff();
            bool isBehind = Status.State != NodeState.AtTip || pushed.Count >= EngineDriverOptions.ForkchoiceInterval;
            if (isBehind && !_blocks.IsReorging) SetStatus(NodeState.Syncing, "", now);
        }

        if (pushed.End == PushStopReason.Refused) OnRefused(pushed.Response!, pushed.At, now);
        if (pushed.End != PushStopReason.Detached || _blocks.TryLower(pushed.Count == 0)) return;
        (ulong at, bool isAgain) = (_blocks.Delivered!.Value.Number, _blocks.Detached > 1);
        Reset();
        if (isAgain) BackOff(NodeState.Waiting, $"Its block {at} is on another fork than the stored ones.", now);
    }

    /// <summary>A client that is to fetch blocks by itself, and does not move, got the block after its head.</summary>
    private void OnOffered(NodeStepResult.Pushed pushed)
    {
        if (pushed.End == PushStopReason.Missing) _elSync.OnMissing();
        if (pushed.Last is null && pushed.End != PushStopReason.Detached) return;
        _elSync.End();
        if (pushed.Last is { } taken) _blocks.Begin(taken);
        else Reset();   // the chain has left its head
    }

    /// <summary>The client did not take a block.</summary>
    private void OnRefused(NodeRpcResponse response, BlockId? at, Instant now)
    {
        string statusText = response.Status.ToString().ToUpperInvariant();
        if (!ElSyncTracker.Accepts(response)) Fail(response, at, now);
        else if (TryDeferToElSync(now) || TryDeeper()) Reset();
        // op-geth lacks a newer head
        else if (_syncings == 0) (_syncings, _mustPoll, _blocks.NeedsForkchoice) = (1, true, true);
        else Repeat($"It answers {statusText} to block {at?.Number}, though it has the one before.", now);
    }

    /// <summary>True if nobody knows where the client's branch and the chain part, and it lacks the block that both may have: it
    /// has pruned the right one. The next try begins further down.</summary>
    private bool TryDeeper()
    {
        if (_blocks is not { IsBlind: true, IsFork: true, CommonAncestor: { } shared }) return false;
        _deeper = shared.Number > _options.Genesis ? Math.Max(1, 4 * _deeper) : 0;
        return _deeper > 0;
    }

    /// <summary>True if a client that answers SYNCING is at work by itself. Then it is asked again in a moment: it may also only
    /// say so.</summary>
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
            else Repeat($"It does not know block {head.Number}, which it had taken.", now);
        }
        else
        {
            if (response.Status == NodeStatusCode.BadHeads) _heads.Refuse(now);
            Fail(response, head, now);
        }
    }

    /// <summary>Begins anew, at once the first time.</summary>
    private void Repeat(string text, Instant now)
    {
        bool isFork = _blocks.IsFork, isEmpty = _blocks.Delivered?.Number == _options.Genesis;
        if (!isFork) _resends++;
        if (++_syncings > 2 && isFork) AwaitRewind(_blocks.CommonAncestor!.Value.Number, text, now);
        else if (_syncings > 2) BackOff(NodeState.Refusing, text + (isEmpty && Client == ClientName.Geth
            ? " op-geth does so with an empty database, unless it runs with --syncmode=full."
            : " It may be fetching blocks by itself. If that does not end, restart it."), now);
        Reset();
    }

    /// <summary>The client should go back to a block, and does not. Once nothing else has helped for a while, a person hears how
    /// to take it there: that throws blocks away, and no client does it for the Engine API.</summary>
    private void AwaitRewind(ulong to, string why, Instant now)
    {
        if (_pendingRewind?.To != to) _pendingRewind = (to, now);
        if (now - _pendingRewind.Value.Since < RewindAdviceDelay)
            BackOff(NodeState.Waiting, $"{why} It is tried again.", now, ShortPollInterval);
        else BackOff(NodeState.Stopped, $"{why} {RewindAdvice.Describe(Client, to)}", now, PollInterval);
    }

    private void Fail(NodeRpcResponse response, BlockId? at, Instant now)
    {
        if (response.Status == NodeStatusCode.Invalid && at is { } refused)
        {
            // later it only says that it remembers
            if (refused != Refused || RefusalText.Length == 0) RefusalText = response.Text;
            (Refused, _resendAt) = (refused, now + ResendInterval);
            _blocks.NeedsForkchoice = true;   // op-reth goes on once it hears of a head below
            _mustPoll = true;          // a refusal does not show that it still has that head
            if (_elSync.IsOn || refused == _blocks.Delivered) Reset();
            _elSync.End();
            return;
        }

        if (response.Status == NodeStatusCode.TooDeep && _blocks.CommonAncestor is { } shared)
        {
            AwaitRewind(shared.Number, $"It does not give up its blocks above {shared.Number}, which the chain has left.", now);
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
        (_common, _keepsOldBranch) = (null, false);
        _blocks.Reset();
        _heads.Reset();
    }
}
