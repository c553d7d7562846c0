using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using OpSync.Sync.Peers;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>
/// State machine that brings one node to the tip and keeps it there. It returns a step and receives the result.
/// </summary>
internal abstract class NodeDriver(Instant now)
{
    /// <summary>
    /// Maximum backoff after a failure. A repaired client must get its safe and finalized heads within 30 s, and a pair can need
    /// more than half of that time to settle on one driver.
    /// </summary>
    public static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Period over which <see cref="CountRecentRestarts"/> counts.</summary>
    internal static readonly TimeSpan RestartWindow = TimeSpan.FromMinutes(10);

    /// <summary>Reconnects closer together than this are one restart, or a proxy that closes a few connections.</summary>
    private static readonly TimeSpan RestartSpacingMin = TimeSpan.FromSeconds(5);

    private readonly Instant _start = now;
    private readonly Queue<Instant> _restarts = [];   // bounded by the window and the spacing
    private readonly WriteRetryTracker _writes = new();
    private BlockId? _acceptedLater;   // a rejected block that the client has since accepted, but that is not its head
    private RateMeter _rate;
    private BlockId? _reported;
    private BlockId? _unconfirmed;
    private BlockId? _calledInvalid;   // rejected in a response to this driver, by the running version
    private NodeHeads? _polled;        // the last successful poll
    private bool _isUnavailable;
    private TimeSpan _backoff;
    private Instant _backoffUntil;
    private bool _backoffYieldsToTip;

    /// <summary>The node's current status.</summary>
    public NodeStatus Status { get; private set; } = new(NodeState.Starting, "", now);

    /// <summary>The latest block that the node has executed, or its reported head if that is unavailable.</summary>
    public BlockId? Head { get; protected set; }

    /// <summary>
    /// The safe and finalized blocks that the node last reported or accepted; null if it has none or does not report them.
    /// </summary>
    public virtual (BlockId? Safe, BlockId? Finalized) SafeAndFinalized => (_polled?.Safe, _polled?.Finalized);

    /// <summary>Timestamped observations about the node.</summary>
    public NodeFacts Facts { get; private set; } = NodeFacts.None;

    /// <summary>The client implementation; empty if not reported, null before the first poll.</summary>
    public string? Client => _polled?.Client;

    /// <summary>The node's resolved address; null if unknown.</summary>
    public ResolvedNodeEndpoint? Server => _polled?.Server;

    /// <summary>The node's software; null before the first poll.</summary>
    public NodeSoftwareInfo? Software => _polled?.Software;

    /// <summary>The block for which the node returned INVALID, or null.</summary>
    public BlockId? Refused { get; protected set; }

    /// <summary>
    /// The node's input to fork choice: its latest executed block (null while unreachable) and the block that it rejects. A
    /// rejection from before a restart or version change is not repeated, because the node may have been upgraded.
    /// </summary>
    public (BlockId? Executed, BlockId? Refused) Report =>
        (_isUnavailable ? null : _acceptedLater ?? Facts.Executed?.Block, Refused == _calledInvalid ? Refused : null);

    /// <summary>Number of times the node came back after being unreachable, possibly with a new hardfork configuration.</summary>
    public int Reconnects { get; protected set; }

    /// <summary>True if the node's last response rejected OpSync's credentials.</summary>
    public bool IsUnauthorized { get; private set; }

    /// <summary>True if the head is from a poll, and the store did not confirm that it is canonical.</summary>
    public bool IsHeadUnconfirmed => Head is not null && Head == _unconfirmed;

    /// <summary>The node's reason for the rejection.</summary>
    protected string RefusalText { get; set; } = "";

    /// <summary>Description of information that the node does not provide, or null.</summary>
    protected string? UnavailableInfo { get; set; }

    /// <summary>True if no other driver was found.</summary>
    public virtual bool IsSoleDriver => false;

    /// <summary>True while the node is switching to another branch, which can take minutes.</summary>
    public virtual bool IsReorging => false;

    /// <summary>Number of blocks that the node must replace to switch to another branch.</summary>
    protected virtual ulong ReorgDepth => 0;

    /// <inheritdoc cref="INodeRunnerHost.MayBeReplaced"/>
    public bool MayBeReplaced { get; set; }

    /// <summary>Returns the next step.</summary>
    /// <param name="tip">The sync target; null if nothing is stored.</param>
    public NodeStep Next(NodeSyncTarget? tip, Instant now)
    {
        if (now < _backoffUntil)
        {
            if (!_backoffYieldsToTip || !HasNewTipBlock(now))
            {
                return new NodeStep.Wait(_backoffUntil - now, WakesOnUpdate: _backoffYieldsToTip);
            }

            _backoffUntil = now;
        }

        return _writes.Begin(Decide(tip, now), Head, ReorgDepth, now);
    }

    /// <summary>Handles the result of the last step.</summary>
    public void On(NodeStepResult reply, Instant now)
    {
        BlockId? before = Head;
        NodeRpcResponse? response = reply switch
        {
            NodeStepResult.Pushed pushed => pushed.Response,
            NodeStepResult.ForkchoiceUpdated updated => updated.Response,
            NodeStepResult.Resent resent => resent.Response,
            NodeStepResult.Failed failed => failed.Response,
            _ => null,
        };
        if (response is not null) RecordResponse(response, (reply as NodeStepResult.Pushed)?.At, now);
        if (reply is NodeStepResult.HeadsReported polled) RecordPoll(polled.Heads, polled.Relation, now);
        if (reply is NodeStepResult.HeadsUnknown) _reported = null;
        Handle(reply, now);
        if (reply is NodeStepResult.Resent { Response.Status: NodeStatusCode.Valid } accepted) _acceptedLater = accepted.Block;
        else if (Head != before || _isUnavailable || response?.Status == NodeStatusCode.Invalid) _acceptedLater = null;
        if (response?.Status == NodeStatusCode.Invalid) _calledInvalid = Refused;
        UpdateFacts(before, now);
    }

    private void RecordResponse(NodeRpcResponse response, BlockId? payload, Instant now)
    {
        IsUnauthorized = response.Status == NodeStatusCode.Forbidden;
        if (response.Status == NodeStatusCode.Unreachable)
        {
            _isUnavailable = true;
            _writes.OnUnreachable();
        }

        if (!response.IsUnanswered || _writes.Latest is not var (step, begunAt)) return;
        _writes.OnUnanswered(payload, now);

        // The node may still be working on the call.
        if (step is not NodeStep.Resend) Status = PendingCallStatus.During(Status, step, begunAt, now, IsReorging);
    }

    private void RecordPoll(NodeHeads heads, HeadRelation relation, Instant now)
    {
        IsUnauthorized = false;
        Stages.OnPolled(heads.Progress, _isUnavailable, now, isAtTip: Status.State == NodeState.AtTip);
        _unconfirmed = relation == HeadRelation.Canonical ? null : heads.Unsafe;
        if (_isUnavailable)
        {
            _isUnavailable = false;
            _calledInvalid = null;
            Reconnects++;
            if (CountRecentRestarts(now) == 0 || now - _restarts.Last() >= RestartSpacingMin) _restarts.Enqueue(now);
            OnReconnected();
        }

        if (heads.Software?.Version != Software?.Version) _calledInvalid = null;
        _polled = heads;
        _reported = heads.Reported;
    }

    private void UpdateFacts(BlockId? before, Instant now)
    {
        Facts = Facts.Update(
            _reported, _polled is { ReportsExecuted: true } ? Head : null,
            Refused is { } refused ? (refused, RefusalText) : null, UnavailableInfo, now);
        if (Head?.Number > before?.Number) _rate.Add(now - _start, (long)(Head.Value.Number - before.Value.Number), 0);
    }

    /// <summary>Returns how often the node came back after being unreachable in the last 10 minutes.</summary>
    public int CountRecentRestarts(Instant now)
    {
        while (_restarts.TryPeek(out Instant at) && now - at > RestartWindow) _restarts.Dequeue();
        return _restarts.Count;
    }

    /// <summary>Returns the rate at which the head advances, in blocks per second.</summary>
    public double SpeedAt(Instant now)
    {
        _rate.Advance(now - _start);
        return _rate.Blocks;
    }

    /// <inheritdoc cref="SyncStageTracker.IsAdvancing"/>
    public virtual bool IsElSyncAdvancing(Instant now) => Stages.IsAdvancing(now);

    protected SyncStageTracker Stages { get; } = new();

    /// <summary>Called when the node responds again after being unreachable. It may have been upgraded.</summary>
    protected virtual void OnReconnected()
    {
    }

    /// <summary>Returns true once for each block that the node can be sent from memory.</summary>
    protected virtual bool HasNewTipBlock(Instant now) => false;

    /// <summary>Handles a step result on behalf of <see cref="On"/>.</summary>
    protected abstract void Handle(NodeStepResult reply, Instant now);

    /// <summary>As <see cref="Next"/>, once any backoff has elapsed.</summary>
    protected abstract NodeStep Decide(NodeSyncTarget? tip, Instant now);

    /// <summary>Sets the status.</summary>
    protected void SetStatus(NodeState state, string text, Instant now) =>
        Status = new NodeStatus(state, text, state == Status.State ? Status.Since : now);

    /// <summary>Sets the status and delays the next step.</summary>
    /// <param name="delay">The delay; by default an exponential backoff until <see cref="ResetBackoff"/>.</param>
    /// <param name="yieldsToTip">True if <see cref="HasNewTipBlock"/> ends the delay.</param>
    protected void BackOff(NodeState state, string text, Instant now, TimeSpan? delay = null, bool yieldsToTip = false)
    {
        _backoffYieldsToTip = yieldsToTip;
        SetStatus(state, text, now);
        if (delay is null)
            _backoff = new Backoff(InitialBackoff, BackoffMax).Next(_backoff);
        _backoffUntil = now + (delay ?? _backoff);
    }

    /// <summary>Resets the backoff after progress.</summary>
    protected void ResetBackoff() => _backoff = default;
}
