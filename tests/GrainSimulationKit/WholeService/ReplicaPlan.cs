using OpSync.Contracts.Nodes;
using OpSync.SimulationKit.Fleet;

namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>How OpSync learns of a replica.</summary>
internal enum ReplicaOrigin
{
    File,
    Command,

    /// <summary>DNS discovery. All such replicas of a plan share one entry in the file, and thus their settings.</summary>
    Dns,
}

/// <param name="Driver">The <c>driver</c> setting.</param>
/// <param name="HasRpc">True if the <c>rpc</c> setting names the port that users call.</param>
internal sealed record ReplicaPlan(string? Driver, bool HasRpc = true, ClientKind Client = ClientKind.Reth)
{
    /// <summary>The delay of a client whose <see cref="Head"/> is a duration.</summary>
    public const int HeadDelaySeconds = 60;

    /// <summary>Index of the replica's chain.</summary>
    public int Chain { get; init; }

    public ReplicaOrigin Origin { get; init; }

    /// <summary>True for an observed client whose Engine API is not configured.</summary>
    public bool HasOnlyRpc { get; init; }

    /// <summary>True if a proxy in front of the port caches the latest block for a second.</summary>
    public bool IsCached { get; init; }

    public bool HasOpNode { get; init; } = Driver != NodeSetup.SoleDriver;

    /// <summary>True if the op-node gets each block later than OpSync, so that only a probe shows that it runs.</summary>
    public bool HasLateOpNode { get; init; }

    /// <summary>True if the client can fetch blocks from its own peers.</summary>
    public bool HasPeers { get; init; }

    public NodeSyncMode SyncMode { get; init; }

    /// <summary>The <c>head</c> setting. A client that has one is an indexer, with <c>"replica": false</c>.</summary>
    public string? Head { get; init; }

    public bool SkipsStartCheck { get; init; }

    /// <inheritdoc cref="ClientModel.KeepsStates"/>
    public ulong? KeepsStates { get; init; }

    public override string ToString() =>
        $"{Client} on chain {Chain}, from {Origin}, driver {Driver ?? "any"}"
        + $"{(HasRpc ? ", rpc" : "")}{(HasOnlyRpc ? " only" : "")}{(IsCached ? ", cached" : "")}"
        + $"{(HasOpNode ? ", op-node" : "")}{(HasLateOpNode ? " late" : "")}{(HasPeers ? ", peers" : "")}"
        + $", head {Head ?? "newest"}, {SyncMode} sync, states: {KeepsStates?.ToString(null, null) ?? "all"}";
}
