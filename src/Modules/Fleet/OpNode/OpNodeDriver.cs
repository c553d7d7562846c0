using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.OpNode;

/// <summary>
/// Sends blocks to an op-node with <c>admin_postUnsafePayload</c>, one window at a time. op-node responds before it processes a
/// block, so its unsafe head is the only acknowledgment.
/// </summary>
/// <remarks>
/// <code>
/// head ──► |  window: sent, not acknowledged      |  next ones
///          ▲ moves with optimism_syncStatus
/// </code>
/// op-node keeps what it cannot attach yet, up to 500 MB, and drops the lowest block first. The window stays far below that.
/// </remarks>
/// <param name="seen">Its last known head height, or null.</param>
/// <param name="genesis">Height of the first block of the chain.</param>
internal sealed class OpNodeDriver(Instant now, ulong? seen = null, ulong genesis = 0) : NodeDriver(now)
{
    /// <summary>Maximum number of unacknowledged blocks.</summary>
    public const int WindowMax = 128;

    /// <summary>The command that lets OpSync send blocks directly to an op-node's execution client.</summary>
    public const string AddEngineCommand = "'opsync nodes add NAME --engine URL --jwt-secret FILE'";

    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ShortPollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan ReconnectInterval = TimeSpan.FromSeconds(1);

    /// <summary>A window without progress for this long is considered lost and is sent again.</summary>
    private static readonly TimeSpan LostAfter = TimeSpan.FromSeconds(10);

    /// <summary>Base time allowed for an execution client to fetch blocks from its peers.</summary>
    private static readonly TimeSpan PeersMin = TimeSpan.FromSeconds(10);

    /// <summary>Additional time allowed for each missing block.</summary>
    private static readonly TimeSpan PeersBlock = TimeSpan.FromMilliseconds(50);

    private BlockId? _head;
    private BlockId? _posted;
    private BlockId? _reported;
    private bool _isPolled;
    private bool _isMissing;
    private bool _hasNoTip;
    private Instant _movedAt = now;
    private Instant? _awaitsSince;   // since when its client has been stalled below the reported head
    private (BlockId Head, BlockId Reported)? _resetAt;   // at the last reset, until the executed head changes
    private int _lost;
    private OpNodeHeadProbe? _probe;   // while it reports no head
    private OpNodeReorgRecovery? _recovery;       // while its head is on a branch that was reorged out

    protected override void OnReconnected() => _resetAt = null;

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        Action? handle = reply switch
        {
            NodeStepResult.HeadsReported polled => () => OnHeadsReported(polled.Heads, polled.Relation, now),
            NodeStepResult.HeadsUnknown => OnHeadsUnknown,
            NodeStepResult.Compared both => () => _recovery?.OnReply(both),
            NodeStepResult.BlockUnavailable unavailable => () => _recovery?.OnReply(unavailable),
            NodeStepResult.Pushed pushed => () => OnPushed(pushed, now),
            NodeStepResult.WasReset => OnReset,
            NodeStepResult.BackfillRequested backfill => () => OnBackfillRequested(backfill.Text, now),
            NodeStepResult.Failed failed => () => Fail(failed.Response, null, now),
            NodeStepResult.Latest or NodeStepResult.Resent or NodeStepResult.Found or NodeStepResult.Confirmed
                or NodeStepResult.ForkchoiceUpdated or NodeStepResult.Outdated => null,
        };
        handle?.Invoke();
    }

    private void OnHeadsUnknown()
    {
        _probe ??= new OpNodeHeadProbe(Head?.Number ?? seen, genesis);
        _isPolled = true;
        _head = null;
        _posted = null;
        _recovery = null;
    }

    private void OnBackfillRequested(string text, Instant now)
    {
        _isMissing = false;
        _isPolled = false;   // it may get blocks elsewhere in the meantime
        BackOff(NodeState.Waiting, text, now, WaitMax);
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now)
    {
        if (!_isPolled) return new NodeStep.GetHeads();
        if (MayBeReplaced)
        {
            _isPolled = false;
            return new NodeStep.Wait(ShortPollInterval, WakesOnUpdate: false);
        }

        _hasNoTip = tip is null;
        if (tip is not { } known)
        {
            _isPolled = false;
            SetStatus(NodeState.Waiting, "No blocks are stored for this node yet.", now);
            return new NodeStep.Wait(WaitMax, WakesOnUpdate: true);
        }

        if (_head is not { } head) return Begin(_probe!, known.Top, now);
        if (_recovery is { } recovery)
        {
            SetStatus(NodeState.Waiting, OtherFork(head), now);
            if (recovery.Next(known.Top, now) is { } step) return step;
            _isPolled = false;
            return new NodeStep.Wait(ShortPollInterval, WakesOnUpdate: true);
        }

        if (_reported is { } reported && reported.Number > head.Number && Client == ClientName.OpNode)
            return AwaitPeers(head, reported, now);
        if (head.Number >= known.Top.Number)
        {
            _isPolled = false;
            SetStatus(
                NodeState.AtTip, UnavailableInfo is null ? "" : "The head of the node's execution client is unknown.", now);
            return new NodeStep.Wait(WaitMax, WakesOnUpdate: true);
        }

        if (_isMissing) return new NodeStep.Fetch(head.Number + 1, known.Top.Number);
        BlockId posted = _posted ?? head;
        ulong last = Math.Min(known.Top.Number, head.Number + WindowMax);

        // Send half a window at a time, so that op-node processes one half while the other arrives.
        if (posted.Number < last && (last == known.Top.Number || last - posted.Number >= WindowMax / 2))
            return new NodeStep.Push(posted.Number + 1, last, posted.Hash);
        _isPolled = false;
        return new NodeStep.Wait(PollInterval, WakesOnUpdate: false);
    }

    /// <summary>
    /// Handles an op-node that reports a block that its execution client does not have, and accepts none below it. The client may
    /// be fetching from its peers. If it stalls, a reset makes op-node continue from the client's head.
    /// </summary>
    private NodeStep AwaitPeers(BlockId head, BlockId reported, Instant now)
    {
        _isPolled = false;
        string gap = $"op-node reports block {reported.Number}, but its execution client has executed only {head.Number}.";
        TimeSpan timeout = PeersMin + ((reported.Number - head.Number) * PeersBlock);
        bool isOverdue = now - (_awaitsSince ??= now) >= timeout;
        if (_resetAt is not null && (isOverdue || Status.State == NodeState.Stopped))
        {
            SetStatus(
                NodeState.Stopped, $"{gap} A reset had no effect, as with a light op-node (--l2.follow.source). Add the client's "
                    + $"Engine API as a node: {AddEngineCommand}.", now);
        }
        else
        {
            SetStatus(NodeState.Waiting, $"{gap} The client must fetch the missing blocks from its own peers.", now);
        }

        // A light op-node keeps reporting its source's safe block, and further resets do not change that. A newer reported head
        // may instead be a gossiped block that arrived before the posted ones, so the next reset can succeed.
        if (!isOverdue || _resetAt == (head, reported)) return new NodeStep.Wait(ShortPollInterval, WakesOnUpdate: false);
        _awaitsSince = null;
        _posted = null;
        return new NodeStep.Reset();
    }

    /// <summary>Only a reset that the node has received counts, so a lost one is repeated.</summary>
    private void OnReset()
    {
        if (_recovery is { } recovery) recovery.IsReset = true;
        else _resetAt = (_head!.Value, _reported!.Value);
    }

    private NodeStep Begin(OpNodeHeadProbe probe, BlockId top, Instant now)
    {
        if (_isMissing) return new NodeStep.Fetch(probe.Block, top.Number);
        if (probe.Next(top, now) is { } step) return step;
        _isPolled = false;
        string problem = probe.IsExhausted
            ? "The node accepts blocks, but its execution client does not receive them. Check both logs, and restart it."
            : "The node reports no head yet. OpSync is searching for the block from which it can continue.";
        string advice = $"If it is a light op-node or in execution-layer sync, add its client's Engine API: {AddEngineCommand}.";
        SetStatus(probe.IsExhausted ? NodeState.Refusing : NodeState.Waiting, $"{problem} {advice}", now);
        return new NodeStep.Wait(ShortPollInterval, WakesOnUpdate: false);
    }

    private void OnHeadsReported(NodeHeads heads, HeadRelation relation, Instant now)
    {
        BlockId head = heads.Unsafe;
        _isPolled = true;
        _probe = null;
        _reported = heads.Reported;
        UnavailableInfo = heads.ReportsExecuted ? null : "The head of its execution client.";
        if (head != _head || heads.Reported.Number <= head.Number) _awaitsSince = null;
        if (relation is not (HeadRelation.Replaced or HeadRelation.Left)) _recovery = null;
        else if (_recovery?.OrphanedHead != head) _recovery = new OpNodeReorgRecovery(head, genesis);
        _recovery?.Safe = heads.Safe;
        if (head != _head) OnHeadChanged(head, now);
        else OnHeadUnchanged(head, now);
    }

    /// <summary>The node has executed posted blocks, rewound, or received newer blocks by gossip.</summary>
    private void OnHeadChanged(BlockId head, Instant now)
    {
        bool hasRisen = head.Number > _head?.Number;
        if (head != _resetAt?.Head) _resetAt = null;
        if (!hasRisen || head.Number >= _posted?.Number) _posted = null;
        _head = head;
        Head = head;
        _movedAt = now;
        if (!hasRisen) return;
        _lost = 0;
        ResetBackoff();
        if (!_hasNoTip && Status.State != NodeState.AtTip) SetStatus(NodeState.Syncing, "", now);
    }

    private void OnHeadUnchanged(BlockId head, Instant now)
    {
        if (_posted is null)
        {
            _movedAt = now;
        }
        else if (now - _movedAt >= LostAfter)
        {
            _posted = null;
            _movedAt = now;
            if (++_lost < 2) return;
            string text =
                $"The node accepts blocks, but its head stays at {head.Number}. Check its log and its execution client.";
            BackOff(NodeState.Refusing, text, now);
        }
    }

    private void OnPushed(NodeStepResult.Pushed pushed, Instant now)
    {
        if (pushed.End == PushStopReason.Refused) Fail(pushed.Response!, pushed.At, now);
        if (_probe is not null || _recovery is not null)
        {
            _isPolled = false;   // the next poll shows the effect
            if (pushed.End != PushStopReason.Missing || _probe is null) return;
            _probe.Repeat();
            _isPolled = true;
            _isMissing = true;
            return;
        }

        if (pushed.Last is { } last) _posted = last;
        if (pushed.End == PushStopReason.Missing)
        {
            _isMissing = pushed.Count == 0;
        }
        else if (pushed.End == PushStopReason.Detached)
        {
            _isPolled = false;
            _posted = null;
            BackOff(NodeState.Waiting, OtherFork(_head!.Value), now);
        }
    }

    private static string OtherFork(BlockId head) =>
        $"The node's block {head.Number} is not canonical. It will recover by deriving from L1.";

    private void Fail(NodeRpcResponse response, BlockId? at, Instant now)
    {
        _isPolled = false;
        _posted = null;
        // After the node restarts, a reset may succeed even if an earlier one did not.
        if (response.Status == NodeStatusCode.Unreachable) _recovery = null;
        (NodeState state, string text) = NodeErrorMessages.Explain(NodeKind.OpNode, response, at);
        BackOff(state, text, now, state == NodeState.Unreachable ? ReconnectInterval : null);
    }
}
