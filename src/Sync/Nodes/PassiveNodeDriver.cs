using OpSync.Codec.Primitives;

namespace OpSync.Sync.Nodes;

/// <summary>
/// Polls a node's heads without sending payloads or forkchoice updates. Used when the node is paused, or is driven by an
/// op-supernode, which must be its only driver.
/// </summary>
public sealed class PassiveNodeDriver : NodeDriver
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Stall threshold. An op-supernode advances its clients in jumps, and rewinds them when it replaces a block.
    /// </summary>
    private static readonly TimeSpan StallMax = TimeSpan.FromSeconds(30);

    private readonly NodeKind _kind;
    private Instant _movedAt;
    private bool _isPolled;
    private bool _isResponding;

    /// <param name="kind">The kind of node.</param>
    /// <param name="refused">The block that it rejected earlier, or null.</param>
    public PassiveNodeDriver(NodeKind kind, BlockId? refused, Instant now) : base(now)
    {
        _kind = kind;
        Refused = refused;
        _movedAt = now;
    }

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        _isPolled = true;
        _isResponding = reply is NodeStepResult.HeadsReported;
        switch (reply)
        {
            case NodeStepResult.HeadsReported { Heads: var heads }:
                UnavailableInfo = heads.ReportsExecuted ? null : "The head of its execution client.";
                if (heads.Unsafe != Head)
                {
                    Head = heads.Unsafe;
                    _movedAt = now;
                }

                break;
            case NodeStepResult.HeadsUnknown:
                SetStatus(NodeState.Waiting, "The node reports no head yet: it is starting or in execution-layer sync.", now);
                break;
            case NodeStepResult.Failed failed:
                (NodeState state, string text) = NodeErrorMessages.Explain(_kind, failed.Response, null);
                SetStatus(state, text, now);
                break;
        }
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now)
    {
        if (!_isPolled) return new NodeStep.GetHeads();
        _isPolled = false;
        bool isStalled = tip?.Top.Number > Head?.Number && now - _movedAt >= StallMax;
        if (_isResponding && isStalled)
        {
            SetStatus(
                NodeState.Waiting, "The client is stalled, and only its op-supernode may drive it. Check the op-supernode.", now);
        }
        else if (_isResponding)
        {
            SetStatus(NodeState.Standby, "An op-supernode drives this client. OpSync only monitors it.", now);
        }

        return new NodeStep.Wait(PollInterval, WakesOnUpdate: false);
    }
}
