using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.Tip;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>
/// Polls a node's heads without sending payloads or forkchoice updates. Used when the node is paused or observed, or is driven
/// by an op-supernode, which must be its only driver.
/// </summary>
internal sealed class PassiveNodeDriver : NodeDriver
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Stall threshold. An op-supernode advances its clients in jumps, and rewinds them when it replaces a block.
    /// </summary>
    private static readonly TimeSpan StallMax = TimeSpan.FromSeconds(30);

    private readonly NodeKind _kind;
    private readonly StallDetector? _stalls;
    private readonly RpcPortTracker _port = new(RpcPortHistory.Responded);
    private Instant _movedAt;
    private bool _isPolled;
    private NodeHeads? _heads;   // null if the last poll failed

    /// <param name="kind">The kind of node.</param>
    /// <param name="refused">The block that it rejected earlier, or null.</param>
    /// <param name="blockTime">The chain's block time, to detect when OpSync would take over; null if it never would.</param>
    public PassiveNodeDriver(NodeKind kind, BlockId? refused, Instant now, TimeSpan? blockTime = null) : base(now)
    {
        if (kind == NodeKind.Engine && blockTime is { } interval) _stalls = new StallDetector(interval);
        _kind = kind;
        Refused = refused;
        _movedAt = now;
    }

    /// <summary>True if the client is polled on its regular JSON-RPC port.</summary>
    public bool HasOnlyRpc { get; init; }

    /// <summary>Signed blocks, which reveal a stall while the store is unavailable. Null for a held client.</summary>
    public TipBuffer? Tip { get; init; }

    /// <summary>True if the client is polled on the port that its users call, and that port fails every request.</summary>
    public bool IsRpcFailing => HasOnlyRpc && _port.IsFailing;

    /// <inheritdoc cref="RpcPortTracker.IsRateLimited"/>
    public bool IsRpcRateLimited => HasOnlyRpc && _port.IsRateLimited;

    /// <summary>The latest stall in which OpSync would have taken over, or null.</summary>
    public NodeStall? LatestStall => _stalls?.Latest;

    /// <summary>Stages that have only appeared prove nothing, because the client may be idle.</summary>
    public override bool IsElSyncAdvancing(Instant now) => Stages.HasRisen && Stages.IsAdvancing(now);

    protected override void Handle(NodeStepResult reply, Instant now)
    {
        _isPolled = true;
        _heads = (reply as NodeStepResult.HeadsReported)?.Heads;
        _port.OnPolled((reply as NodeStepResult.Failed)?.Response);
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
                (NodeState state, string text) = HasOnlyRpc
                    ? NodeErrorMessages.ExplainRpcPort(failed.Response)
                    : NodeErrorMessages.Explain(_kind, failed.Response, null);
                SetStatus(state, text, now);
                break;
        }
    }

    protected override NodeStep Decide(NodeSyncTarget? tip, Instant now)
    {
        if (!_isPolled) return new NodeStep.GetHeads();
        _isPolled = false;
        BlockId? top = Tip?.Newest is { } signed && signed.Number > (tip?.Top.Number ?? 0) ? signed : tip?.Top;
        _stalls?.OnPolled(_heads, top, now);
        if (_heads is not null)
        {
            (NodeState state, string text) = Describe(isStalled: top?.Number > Head?.Number && now - _movedAt >= StallMax, now);
            SetStatus(state, text, now);
        }

        return new NodeStep.Wait(PollInterval, WakesOnUpdate: false);
    }

    private (NodeState State, string Text) Describe(bool isStalled, Instant now)
    {
        const string syncing = "The client is in execution-layer sync.";
        if (_kind == NodeKind.Engine && _stalls is null)
        {
            if (isStalled && IsElSyncAdvancing(now)) return (NodeState.Syncing, syncing);
            return isStalled
                ? (NodeState.Waiting, "The client is stalled, and only its op-supernode may drive it. Check the op-supernode.")
                : (NodeState.Standby, "An op-supernode drives this client. OpSync only monitors it.");
        }

        bool isWaiting = _stalls is null ? isStalled : LatestStall is { EndedAt: null };
        if (isWaiting) return (NodeState.Waiting, "The node is stalled, although newer blocks exist.");
        return isStalled && _heads?.Progress is not null
            ? (NodeState.Syncing, syncing)
            : (NodeState.Standby, "In observe mode, OpSync sends only read-only calls.");
    }
}
