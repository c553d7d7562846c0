using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>Looks where a node stands, and tells it nothing: somebody has paused it, or its op-supernode bears no second
/// driver.</summary>
public sealed class PassiveNodeDriver : NodeDriver
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>An op-supernode leads its clients in jumps, and away and back when it replaces a block.</summary>
    private static readonly TimeSpan StallMax = TimeSpan.FromSeconds(30);

    private readonly NodeKind _kind;
    private Instant _movedAt;
    private bool _isPolled, _isResponding;

    /// <param name="kind">How it would take blocks.</param>
    /// <param name="refused">The block that it called invalid before, or null.</param>
    public PassiveNodeDriver(NodeKind kind, BlockId? refused, Instant now) : base(now) =>
        (_kind, Refused, _movedAt) = (kind, refused, now);

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        (_isPolled, _isResponding) = (true, reply is NodeStepResult.Looked);
        switch (reply)
        {
            case NodeStepResult.Looked { Heads: var heads }:
                UnavailableInfo = heads.ReportsExecuted ? null : "What its execution client has executed.";
                if (heads.Unsafe != Head) (Head, _movedAt) = (heads.Unsafe, now);
                break;
            case NodeStepResult.Headless:
                SetStatus(NodeState.Waiting, "It has just started and knows no heads yet.", now);
                break;
            case NodeStepResult.Failed failed:
                (NodeState state, string text) = NodeErrorMessages.Explain(_kind, failed.Response, null);
                SetStatus(state, text, now);
                break;
        }
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now)
    {
        if (!_isPolled) return new NodeStep.Look();
        _isPolled = false;
        bool isStalled = tip?.Top.Number > Head?.Number && now - _movedAt >= StallMax;
        if (_isResponding && isStalled)
            SetStatus(NodeState.Waiting, "Only its op-supernode may bring it on: look at that one.", now);
        else if (_isResponding)
            SetStatus(NodeState.Standby, "Its op-supernode drives it. OpSync looks on, and never steps in.", now);
        return new NodeStep.Wait(PollInterval, WakesOnUpdate: false);
    }
}
