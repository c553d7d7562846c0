namespace OpSync.Model;

/// <summary>Input of <see cref="ServingPolicy"/>: current observations of one replica, and the operator's decisions.</summary>
public sealed record ReplicaObservation
{
    /// <summary>True if the node is configured as taking no user traffic, as the client of a trusted source is.</summary>
    public bool TakesNoTraffic { get; init; }

    /// <summary>True for an op-node, which users do not call.</summary>
    public bool IsOpNode { get; init; }

    /// <summary>True if an operator has drained the replica.</summary>
    public bool IsDrained { get; init; }

    /// <summary>True if a rolling restart has drained the replica.</summary>
    public bool IsRestarting { get; init; }

    /// <summary>True if the replica is held at a lagging head, so that it cannot replace one at the tip.</summary>
    public bool IsKeptBehind { get; init; }

    /// <summary>True if the Engine API does not respond.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>True if the observer has no valid credentials for the Engine API.</summary>
    public bool IsUnauthorized { get; init; }

    /// <summary>True if the head is on a branch that fork choice has excluded.</summary>
    public bool IsOnExcludedBranch { get; init; }

    /// <summary>True if the sequencer merely reorged that branch, so that the replica only waits for the batch.</summary>
    public bool IsReorgedOut { get; init; }

    /// <summary>The last head that the Engine API reported; null if there is none.</summary>
    public ReplicaHead? Head { get; init; }

    /// <summary>Status of the JSON-RPC port that users call.</summary>
    public RpcPortStatus Rpc { get; init; }

    /// <summary>True if this port has responded before, and now keeps returning errors or timing out.</summary>
    public bool IsRpcFailing { get; init; }

    /// <summary>True if the last poll of this port failed.</summary>
    public bool MayRpcBeFailing { get; init; }

    /// <summary>True if this port fails because of a rate limit, so that it still serves some requests.</summary>
    public bool IsRpcRateLimited { get; init; }

    /// <summary>The head that this port reports; null if there is none.</summary>
    public ReplicaHead? RpcHead { get; init; }
}

/// <summary>A replica's head, relative to the clock and the chain. Null means unknown.</summary>
/// <param name="LagSeconds">Wall-clock age of the block.</param>
/// <param name="LateSeconds">Seconds by which the block is older than the one that the replica should have.</param>
/// <param name="Behind">Number of blocks up to the chain's latest known block.</param>
/// <param name="Time">The block's timestamp, for a replica that follows the tip.</param>
public sealed record ReplicaHead(
    ulong Number, double? LagSeconds, double? LateSeconds, ulong? Behind, DateTimeOffset? Time = null);

/// <summary>Status of a replica's regular JSON-RPC port.</summary>
public enum RpcPortStatus : byte
{
    /// <summary>The port is not configured, has never responded, times out, or returns an error such as 401 or 429.</summary>
    Unknown = 0,

    /// <summary>The port reports a head.</summary>
    Responding = 1,

    /// <summary>The port has responded before, and now refuses connections.</summary>
    Closed = 2,

    /// <summary>The port has contradicted the Engine API, so it probably belongs to another client.</summary>
    Mismatch = 3,
}
