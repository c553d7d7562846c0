namespace OpSync.Contracts.Nodes;

/// <summary>Converts reports to the input of <see cref="ServingPolicy"/>.</summary>
public static class NodeServing
{
    /// <param name="fleet">Lists the drained nodes; null to disregard drains.</param>
    public static ReplicaObservation ToObservation(this NodeReport node, RollingRestartReport? fleet = null) => new()
    {
        IsDrained = fleet?.IsDrained(node.Name) == true,
        IsRestarting = fleet?.IsOut(node.Name) == true,
        IsKeptBehind = node.KeptAt is not null,
        IsUnreachable = node.IsSilent,
        IsUnauthorized = node.IsUnauthorized,
        IsOnExcludedBranch = node.IsOnExcludedBranch,
        Head = node.Head is { } head ? new ReplicaHead(head.Number, node.LagSeconds, node.LateSeconds, node.Behind) : null,
        Rpc = node.RpcPort,
        RpcHead = node.RpcHead is { } rpc
            ? new ReplicaHead(rpc.Block.Number, rpc.LagSeconds, rpc.LateSeconds, (node with { Head = rpc.Block }).Behind)
            : null,
    };

    /// <summary>Returns the verdict for a node. A drain applies even if the node's status is unknown.</summary>
    /// <param name="node">Null if there is no current report.</param>
    public static ServingVerdict Evaluate(
        string name, NodeReport? node, RollingRestartReport? fleet, ServingLimits limits = default)
    {
        if (node is not null) return ServingPolicy.Evaluate(node.ToObservation(fleet), limits);
        if (fleet?.IsOut(name) == true) return ServingPolicy.Verdict(ServingStatus.Restarting);
        return ServingPolicy.Verdict(fleet?.IsDrained(name) == true ? ServingStatus.Drained : ServingStatus.Unknown);
    }
}
