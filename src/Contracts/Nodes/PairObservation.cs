namespace OpSync.Contracts.Nodes;

/// <summary>Decides whether a node serves from the other instance of an HA pair, if this one cannot read the node.</summary>
public static class PairObservation
{
    /// <summary>True if a node fails its check, and the cause may be this instance's own access to it.</summary>
    public static bool IsNeeded(NodeReport local, ServingLimits limits) =>
        local is { IsSilent: true } or { HasSlowCall: true } or { IsUnauthorized: true }
        && !ServingPolicy.Evaluate(local.ToObservation(), limits).Passes;

    /// <summary>Combines what the other instance observes with this instance's tip and target.</summary>
    /// <returns>Null unless the other instance reaches the node.</returns>
    public static NodeReport? Combine(NodeReport local, NodeReport? remote)
    {
        if (remote is null || !IsReached(remote)) return null;

        double intendedLag = (local.LagSeconds - local.LateSeconds) ?? 0;

        // If the Engine API is unreachable too, a firewall may be refusing this instance only.
        bool isRpcClosed = local is { RpcPort: RpcPortStatus.Closed, IsSilent: false };
        return local with
        {
            State = remote.State,
            IsSilent = false,
            IsUnauthorized = false,
            IsOnExcludedBranch = remote.Serving == ServingStatus.ExcludedBranch,
            RpcPort = isRpcClosed ? RpcPortStatus.Closed : remote.RpcPort,
            IsRpcFailing = local.IsRpcFailing && remote.RpcPort != RpcPortStatus.Responding,
            MayRpcBeFailing = local.MayRpcBeFailing && remote.RpcPort != RpcPortStatus.Responding,
            Head = remote.Head,
            HeadAt = remote.HeadAt,
            LagSeconds = remote.LagSeconds,
            LateSeconds = remote.LagSeconds - intendedLag,
        };
    }

    /// <summary>The other states, including paused, do not show whether the node responds.</summary>
    private static bool IsReached(NodeReport remote) =>
        remote.State is NodeState.AtTip or NodeState.Ahead or NodeState.Standby or NodeState.Syncing or NodeState.Waiting;
}
