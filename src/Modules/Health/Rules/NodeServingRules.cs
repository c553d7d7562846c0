using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Rules;

/// <summary>Health rules for a node that may be in sync, but does not serve its users.</summary>
internal static class NodeServingRules
{
    /// <summary>A client opens its ports one after the other, and an op-node takes a moment to follow a reorg.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    /// <summary>A client that starts with a large database can take minutes to open its RPC port.</summary>
    private static readonly TimeSpan UnknownPortGracePeriod = TimeSpan.FromMinutes(5);

    public static IEnumerable<HealthFinding> Evaluate(NodeReport node, RollingRestartReport? fleet)
    {
        ServingVerdict verdict = ServingPolicy.Evaluate(node.ToObservation());
        if (fleet?.Restarts(node.Name) == true)
        {
            yield return Finding(Conditions.NodeInTurn, "The node is in a rolling restart.") with
            {
                Advice = null,
                GracePeriod = TimeSpan.Zero,
            };
        }

        if (fleet?.IsDrained(node.Name) == true)
        {
            yield return Finding(Conditions.NodeDrained, "The node is drained, so it fails its health check.") with
            {
                Advice = $"Return it to service with 'opsync nodes undrain {node.Name}'.",
                GracePeriod = TimeSpan.Zero,
            };
        }

        if (verdict.Status == ServingStatus.RpcClosed)
        {
            yield return Finding(Conditions.NodeRpcClosed, verdict.Reason);
        }

        // A stopped node already has an incident with the cause, and a syncing one is being reorged.
        if (node is { IsOnExcludedBranch: true, IsSilent: false } && node.State is not (NodeState.Stopped or NodeState.Syncing)
            && node.Finality is not { IsConflict: true })
        {
            string reason = ServingPolicy.Verdict(ServingStatus.ExcludedBranch).Reason;
            yield return Finding(Conditions.NodeDiverged, reason) with { Advice = AdviseOnBranch(node) };
        }

        if (node.RpcPort == RpcPortStatus.Mismatch)
        {
            yield return Finding(
                Conditions.NodeRpcMismatch,
                "The node's rpc URL reported a different head than its Engine API, so it probably belongs to another client. "
                    + "Health checks ignore it.");
        }

        if (HasUnknownPort(node))
        {
            const string text = "The node's rpc URL has never responded, or denies access, so health checks cannot test it.";
            yield return Finding(Conditions.NodeRpcUnknown, text) with { GracePeriod = UnknownPortGracePeriod, IsPlanned = true };
        }

        HealthFinding Finding(Condition condition, string text) =>
            new(condition, text) { ChainId = node.ChainId, Node = node.Name, GracePeriod = GracePeriod };
    }

    private static bool HasUnknownPort(NodeReport node) =>
        node is { Kind: NodeKind.Engine, HasRpc: true, TakesNoTraffic: false }
            and { RpcPort: RpcPortStatus.Unknown, IsRpcFailing: false, IsSilent: false }
            and { State: not (NodeState.Refusing or NodeState.Stopped) };

    private static string AdviseOnBranch(NodeReport node) => node switch
    {
        { IsReorgedOut: true } =>
            "The sequencer reorged that branch, and the client's op-node follows once the batch is on L1. To reorg sooner, "
                + "stop the op-node and let OpSync drive the client.",
        { IsObserved: true } => "Check that the client and its op-node have the chain's hardfork times, and restart the op-node.",
        _ => "Restart the client's op-node, or stop it so that OpSync reorgs the client.",
    };
}
