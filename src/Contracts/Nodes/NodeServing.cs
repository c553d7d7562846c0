namespace OpSync.Contracts.Nodes;

/// <summary>Converts reports to the input of <see cref="ServingPolicy"/>.</summary>
public static class NodeServing
{
    /// <param name="fleet">Lists the drained nodes; null to disregard drains.</param>
    public static ReplicaObservation ToObservation(this NodeReport node, RollingRestartReport? fleet = null) => new()
    {
        TakesNoTraffic = node.TakesNoTraffic,
        IsOpNode = node.Kind == NodeKind.OpNode,
        IsDrained = fleet?.IsDrained(node.Name) == true,
        IsRestarting = fleet?.IsOut(node.Name) == true,
        IsKeptBehind = node.KeptAt is not null,
        IsUnreachable = node.IsSilent,
        IsUnauthorized = node.IsUnauthorized,
        IsOnExcludedBranch = node.IsOnExcludedBranch,
        IsReorgedOut = node.IsReorgedOut,
        Head = node.Head is { } head
            ? new ReplicaHead(head.Number, node.LagSeconds, node.LateSeconds, node.Behind, TimeOf(node, node.LagSeconds))
            : null,
        Rpc = node.RpcPort,
        IsRpcFailing = node.IsRpcFailing,
        MayRpcBeFailing = node.MayRpcBeFailing,
        IsRpcRateLimited = node.IsRpcRateLimited,
        RpcHead = node.RpcHead is { } rpc
            ? new ReplicaHead(
                rpc.Block.Number, rpc.LagSeconds, rpc.LateSeconds, (node with { Head = rpc.Block }).Behind,
                TimeOf(node, rpc.LagSeconds))
            : null,
    };

    /// <summary>Returns the observations of the other nodes of a node's chain.</summary>
    public static IEnumerable<ReplicaObservation> OthersIn(
        this NodeReport node, IEnumerable<NodeReport> nodes, RollingRestartReport? fleet = null) =>
        from other in nodes
        where other.ChainId == node.ChainId && other.Name != node.Name
        select other.ToObservation(fleet);

    /// <summary>True if a node counts as a replica of its chain. See <see cref="ServingPolicy.IsReplica"/>.</summary>
    public static bool IsReplicaIn(this NodeReport node, IEnumerable<NodeReport> nodes) =>
        ServingPolicy.IsReplica(node.ToObservation(), node.OthersIn(nodes));

    /// <summary>Returns the verdict for a node. A drain applies even if the node's status is unknown.</summary>
    /// <param name="node">Null if there is no current report.</param>
    /// <param name="nodes">The current reports of the fleet. The node itself and other chains are skipped.</param>
    public static ServingVerdict Decide(
        string name, NodeReport? node, IEnumerable<NodeReport> nodes, RollingRestartReport? fleet,
        ServingLimits limits = default, bool failsOpen = false)
    {
        if (node is not null)
        {
            return ServingPolicy.Decide(node.ToObservation(fleet), node.OthersIn(nodes, fleet), limits, failsOpen);
        }

        if (fleet?.IsOut(name) == true) return ServingPolicy.Verdict(ServingStatus.Restarting);
        return ServingPolicy.Verdict(fleet?.IsDrained(name) == true ? ServingStatus.Drained : ServingStatus.Unknown);
    }

    /// <summary>Returns the timestamp of a block from its age in a report; null if the node is held behind the tip.</summary>
    private static DateTimeOffset? TimeOf(NodeReport node, double? age) =>
        node.KeptAt is null && node.LagSeconds - age is { } lead ? node.HeadAt?.AddMilliseconds(Math.Round(1_000 * lead)) : null;
}
