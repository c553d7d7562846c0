using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>What one instance last returned about a replica, and how far its own calls have reached that replica.</summary>
internal sealed class ReplicaView
{
    /// <summary>The health check with <c>failOpen=true</c>; null without a response, or for an unknown node.</summary>
    public NodeHealthJson? FailOpenCheck { get; set; }

    /// <summary>The health check without parameters.</summary>
    public NodeHealthJson? PlainCheck { get; set; }

    /// <summary>The health check of the client's second node, with <c>failOpen=true</c>; null without one.</summary>
    public NodeHealthJson? AliasCheck { get; set; }

    /// <summary>True once the running process has responded to a health check, if only with 404.</summary>
    public bool HasResponse { get; set; }

    /// <summary>The replica's entry in the list of nodes.</summary>
    public NodeReport? Status { get; set; }

    /// <summary>The entry in the list before that one.</summary>
    public NodeReport? PreviousStatus { get; set; }

    /// <summary>True once the instance has listed the node, since it was last removed.</summary>
    public bool WasListed { get; set; }

    /// <summary>Seconds for which the instance could have seen the replica's op-node advance it.</summary>
    public int OpNodeVisibleFor { get; set; }

    /// <summary>True once the instance has called the replica at its current address.</summary>
    public bool IsKnown { get; private set; }

    /// <summary>True once any port of the replica's current address has responded to the instance.</summary>
    public bool HasResponded { get; private set; }

    /// <summary>True once the port that users call has responded to the instance.</summary>
    public bool HasPortResponded { get; private set; }

    /// <summary>True if the client has rejected the instance's last JWT.</summary>
    public bool IsRejected { get; private set; }

    /// <summary>True once the instance has been on standby for the replica's op-node, or has had time to.</summary>
    public bool HasSeenOpNode { get; set; }

    /// <summary>The same for the client's second node, while that exists.</summary>
    public bool HasAliasSeenOpNode { get; set; }

    public void OnCall(bool isRpc, NodeRpcResponse? error)
    {
        IsKnown = true;
        HasResponded |= error is null;
        if (isRpc) HasPortResponded |= error is null;
        else if (error is null or { Status: NodeStatusCode.Forbidden }) IsRejected = error is not null;
    }

    /// <summary>Records that the node or its address has been removed.</summary>
    /// <param name="keepsName">True for a pod that returns under the same name.</param>
    public void OnRemoved(bool keepsName)
    {
        IsKnown = false;
        WasListed = false;
        HasResponded = false;
        HasPortResponded = false;
        HasSeenOpNode &= keepsName;
    }

    public void OnProcessStopped()
    {
        FailOpenCheck = null;
        PlainCheck = null;
        AliasCheck = null;
        HasResponse = false;
        Status = null;
    }
}
