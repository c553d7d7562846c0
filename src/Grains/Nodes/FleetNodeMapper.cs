using OpSync.Contracts.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Grains.Nodes;

/// <summary>Converts a node's report to the input of the restart policies.</summary>
internal static class FleetNodeMapper
{
    /// <summary>A node that lags by less than this many seconds is considered at the tip, regardless of its state.</summary>
    private const double AtTipLagSecondsMax = 10;

    /// <param name="isFresh">False if the report is from an earlier poll, so the node's current status is unknown.</param>
    /// <param name="remote">The node's report from the other instance of the HA pair, or null.</param>
    public static FleetNode Map(NodeReport node, bool isFresh, bool isDrained, NodeReport? remote)
    {
        ServingVerdict verdict = ServingPolicy.Evaluate(node.ToObservation());
        bool isReady = isFresh && IsInPlace(node) && verdict.Status is ServingStatus.Serving or ServingStatus.Behind;
        return new FleetNode(node.Name, node.ChainId)
        {
            IsAtTip = isReady && node.KeptAt is null && !isDrained,
            IsAtTarget = isReady,
            MayServe = !isFresh || verdict.Passes || node.State == NodeState.Starting,
            IsKeptBehind = node.KeptAt is not null,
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

    private static bool IsInPlace(NodeReport node) => node.State is NodeState.AtTip or NodeState.Ahead
        || (node.LateSeconds < AtTipLagSecondsMax && node.State is NodeState.Syncing or NodeState.Waiting or NodeState.Standby);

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
