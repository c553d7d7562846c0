using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Nodes;

/// <summary>Decides how one node is brought to the tip and kept there. Asked for a step, told what became of it.</summary>
public abstract class NodeDriver(Instant now)
{
    /// <summary>Longest pause after a failure.</summary>
    public static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(1);

    /// <summary>Period over which <see cref="CountRecentRestarts"/> counts.</summary>
    private static readonly TimeSpan RestartWindow = TimeSpan.FromMinutes(10);

    private readonly Instant _start = now;
    private readonly Queue<Instant> _restarts = [];   // bounded by the window, since reconnects are at least 1 s apart
    private BlockId? _acceptedLater;   // a rejected block that the client has since accepted, but that is not its head
    private RateMeter _rate;
    private BlockId? _reported;
    private BlockId? _calledInvalid;   // in an answer to this feed, by the version that runs now
    private (BlockId?, BlockId?) _safeAndFinalized;
    private bool _reportsExecuted, _isUnavailable;
    private TimeSpan _backoff;
    private Instant _backoffUntil;

    /// <summary>How the node stands.</summary>
    public NodeStatus Status { get; private set; } = new(NodeState.Starting, "", now);

    /// <summary>The node's head, as far as known: the newest block that it has executed. Where it does not say that, the one that
    /// it names.</summary>
    public BlockId? Head { get; protected set; }

    /// <summary>Its safe and its finalized block, as it said or accepted last; null where it has none, or does not say.</summary>
    public virtual (BlockId? Safe, BlockId? Finalized) SafeAndFinalized => _safeAndFinalized;

    /// <summary>What it names, has executed, refuses and does not tell, each with its time.</summary>
    public NodeFacts Facts { get; private set; } = NodeFacts.None;

    /// <summary>The program that the node runs, empty if it does not say; null before it was asked.</summary>
    public string? Client { get; private set; }

    /// <summary>Where it answers; null if nobody knows.</summary>
    public ResolvedNodeEndpoint? Server { get; private set; }

    /// <summary>What it says of its program; null before it was asked.</summary>
    public NodeSoftwareInfo? Software { get; private set; }

    /// <summary>The block that the node called invalid, or null.</summary>
    public BlockId? Refused { get; protected set; }

    /// <summary>What the chain is to hear of it: where it waits for blocks, and what it calls invalid. A node that is away waits
    /// nowhere. What it refused before this feed began, or as another version, is not said again: it may have been
    /// upgraded.</summary>
    public (BlockId? Executed, BlockId? Refused) Report =>
        (_isUnavailable ? null : _acceptedLater ?? Facts.Executed?.Block, Refused == _calledInvalid ? Refused : null);

    /// <summary>How often it came back after it could not be reached. It may have another configuration then, and know a fork
    /// that it did not know.</summary>
    public int Reconnects { get; protected set; }

    /// <summary>Why it did, in its own words.</summary>
    protected string RefusalText { get; set; } = "";

    /// <summary>What it does not tell, or null.</summary>
    protected string? UnavailableInfo { get; set; }

    /// <summary>True if nobody else drives the node, as far as that was tried.</summary>
    public virtual bool IsSoleDriver => false;

    /// <summary>True while the node is switching to another branch, which can take minutes.</summary>
    public virtual bool IsReorging => false;

    /// <summary>What is to be done next.</summary>
    /// <param name="tip">How far the node can be brought; null if nothing is stored.</param>
    public NodeStep Next(NodeSyncTarget? tip, Instant now)
    {
        if (now < _backoffUntil) return new NodeStep.Wait(_backoffUntil - now, WakesOnUpdate: false);
        return Decide(tip, now);
    }

    /// <summary>What became of the last step.</summary>
    public void On(NodeStepResult reply, Instant now)
    {
        BlockId? before = Head;
        NodeRpcResponse? response = reply switch
        {
            NodeStepResult.Pushed pushed => pushed.Response,
            NodeStepResult.Chosen updated => updated.Response,
            NodeStepResult.Resent resent => resent.Response,
            NodeStepResult.Failed failed => failed.Response,
            _ => null,
        };
        if (response?.Status == NodeStatusCode.Unreachable) _isUnavailable = true;
        else if (reply is NodeStepResult.Looked && _isUnavailable)
        {
            (_isUnavailable, _calledInvalid, Reconnects) = (false, null, Reconnects + 1);
            CountRecentRestarts(now);
            _restarts.Enqueue(now);
            OnReconnected();
        }

        if (reply is NodeStepResult.Looked { Heads: var heads })
        {
            if (heads.Software?.Version != Software?.Version) _calledInvalid = null;
            (Client, Server, Software, _reported, _reportsExecuted) =
                (heads.Client, heads.Server, heads.Software, heads.Reported, heads.ReportsExecuted);
            _safeAndFinalized = (heads.Safe, heads.Finalized);
        }
        else if (reply is NodeStepResult.Headless) _reported = null;
        Handle(reply, now);
        if (reply is NodeStepResult.Resent { Response.Status: NodeStatusCode.Valid } accepted) _acceptedLater = accepted.Block;
        else if (Head != before || _isUnavailable || response?.Status == NodeStatusCode.Invalid) _acceptedLater = null;
        if (response?.Status == NodeStatusCode.Invalid) _calledInvalid = Refused;
        Facts = Facts.Update(
            _reported, _reportsExecuted ? Head : null,
            Refused is { } refused ? (refused, RefusalText) : null, UnavailableInfo, now);
        if (Head?.Number > before?.Number) _rate.Add(now - _start, (long)(Head.Value.Number - before.Value.Number), 0);
    }

    /// <summary>Returns how often the node came back after being unreachable in the last 10 minutes.</summary>
    public int CountRecentRestarts(Instant now)
    {
        while (_restarts.TryPeek(out Instant at) && now - at > RestartWindow) _restarts.Dequeue();
        return _restarts.Count;
    }

    /// <summary>Blocks per second by which the head moves.</summary>
    public double SpeedAt(Instant now)
    {
        _rate.Advance(now - _start);
        return _rate.Blocks;
    }

    /// <summary>Called when the node responds again after being unreachable. It may have been upgraded.</summary>
    protected virtual void OnReconnected()
    {
    }

    /// <summary>As <see cref="On"/>.</summary>
    protected abstract void Handle(NodeStepResult reply, Instant now);

    /// <summary>As <see cref="Next"/>, after a pause is over.</summary>
    protected abstract NodeStep Decide(NodeSyncTarget? tip, Instant now);

    /// <summary>Sets the status.</summary>
    protected void SetStatus(NodeState state, string text, Instant now) =>
        Status = new NodeStatus(state, text, state == Status.State ? Status.Since : now);

    /// <summary>Sets the status, and leaves the node alone for a while.</summary>
    /// <param name="delay">How long; if it is not given, longer each time until <see cref="ResetBackoff"/>.</param>
    protected void BackOff(NodeState state, string text, Instant now, TimeSpan? delay = null)
    {
        SetStatus(state, text, now);
        if (delay is null)
            _backoff = new Backoff(InitialBackoff, BackoffMax).Next(_backoff);
        _backoffUntil = now + (delay ?? _backoff);
    }

    /// <summary>The node took something: the next failure is a new one.</summary>
    protected void ResetBackoff() => _backoff = default;
}
