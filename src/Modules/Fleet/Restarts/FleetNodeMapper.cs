using OpSync.Contracts.Nodes;
using OpSync.Modules.Fleet.RestartRules;

namespace OpSync.Modules.Fleet.Restarts;

/// <summary>Converts a node's report to the input of the restart policies.</summary>
internal static class FleetNodeMapper
{
    /// <param name="isFresh">False if the report is from an earlier poll, so the node's current status is unknown.</param>
    /// <param name="remote">The node's report from the other instance of the HA pair, or null.</param>
    /// <param name="others">The other nodes of its chain.</param>
    public static FleetNode Map(
        NodeReport node, bool isFresh, bool isDrained, NodeReport? remote, IEnumerable<ReplicaObservation> others)
    {
        ServingVerdict verdict = ServingPolicy.Decide(node.ToObservation(), others);
        bool isReady = isFresh && node.IsAtTip && verdict.Status is ServingStatus.Serving or ServingStatus.Behind;
        bool passesHere = ServingPolicy.Decide(node.ToObservation(), others, failsOpen: true).Passes;
        bool passesInPair = remote is { Serving: ServingStatus.Serving } or { PassesByFailOpen: true };
        return new FleetNode(node.Name, node.ChainId)
        {
            IsAtTip = isReady && verdict.Passes && node.KeptAt is null && !isDrained,
            IsAtTarget = isReady,
            MayServe = !isFresh || passesHere || passesInPair || node.State == NodeState.Starting,
            IsKeptBehind = node.KeptAt is not null,
            IsReplica = ServingPolicy.IsReplica(node.ToObservation(), others),
            IsObserved = node.IsObserved,
            IsDrained = isDrained,
            IsPaused = node.State == NodeState.Paused,
            IsStuck = isFresh && node.IsStuck,
            IsRpcResponding = IsRpcResponding(node),
            HasOwnDriver = HasOwnDriver(node, remote),
            Restarts = node.RecentRestarts,
            Head = node.Head,
            Behind = node.Missing,
        };
    }

    private static bool? IsRpcResponding(NodeReport node) =>
        node.HasRpc && node.RpcPort != RpcPortStatus.Mismatch ? node.RpcPort == RpcPortStatus.Responding : null;

    /// <summary>In an HA pair, standby may only mean that the other instance drives the client.</summary>
    private static bool? HasOwnDriver(NodeReport node, NodeReport? remote)
    {
        if (node.Kind != NodeKind.Engine || node.Driver == NodeSetup.SoleDriver) return null;
        bool mayPairDrive = remote?.State is NodeState.Starting or NodeState.AtTip or NodeState.Syncing or NodeState.Waiting;
        return node.State == NodeState.Standby && node.DrivenBy != PairDriver.OtherInstance && !mayPairDrive;
    }
}
