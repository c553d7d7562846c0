using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Monitoring;

/// <summary>Health rules for a node that may be in sync, but does not serve its users.</summary>
internal static class NodeServingRules
{
    /// <summary>A client opens its ports one after the other, and an op-node takes a moment to follow a reorg.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    public static IEnumerable<HealthFinding> Evaluate(NodeReport node, RollingRestartReport? fleet)
    {
        ServingVerdict verdict = ServingPolicy.Evaluate(node.ToObservation());
        if (fleet?.IsDrained(node.Name) == true)
        {
            yield return Finding(Conditions.NodeDrained, "The node is drained, so it fails its health check.") with
            {
                Advice = $"Return it to service with 'opsync nodes undrain {node.Name}'.",
                GracePeriod = TimeSpan.Zero,
            };
        }
        else if (verdict.Status == ServingStatus.RpcClosed)
        {
            yield return Finding(Conditions.NodeRpcClosed, verdict.Reason);
        }

        // A stopped node already has an incident with the cause, and a syncing one is being reorged.
        if (verdict.Status == ServingStatus.ExcludedBranch && node.State is not (NodeState.Stopped or NodeState.Syncing)
            && node.Finality is not { IsConflict: true })
        {
            HealthFinding diverged = Finding(Conditions.NodeDiverged, verdict.Reason);
            yield return node.IsObserved ? diverged with { Advice = "Restart the client's op-node." } : diverged;
        }

        if (node.RpcPort == RpcPortStatus.Mismatch)
        {
            yield return Finding(
                Conditions.NodeRpcMismatch,
                "The node's rpc URL reported a different head than its Engine API, so it probably belongs to another client. "
                    + "Health checks ignore it.");
        }

        HealthFinding Finding(Condition condition, string text) =>
            new(condition, text) { ChainId = node.ChainId, Node = node.Name, GracePeriod = GracePeriod };
    }
}
