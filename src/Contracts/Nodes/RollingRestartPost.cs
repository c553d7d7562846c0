using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>Request to start a rolling restart.</summary>
/// <remarks>Sent between grains and serialized to JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-post")]
public sealed record RollingRestartPost
{
    /// <summary>Maximum value of each duration, in seconds: one day.</summary>
    public const int SecondsMax = 86_400;

    /// <summary>Random id of the command that runs the scripts.</summary>
    [Id(0), MinLength(1), MaxLength(64)] public required string Command { get; init; }

    /// <summary>Nodes to restart; null for all nodes that are not paused.</summary>
    [Id(1)] public string[]? Nodes { get; init; }

    /// <summary>Maximum number of unavailable nodes; default 1.</summary>
    [Id(2), Range(1, INodeRegistryGrain.NodesMax)] public int? AtOnce { get; init; }

    /// <summary>
    /// Minimum number of other nodes of the chain that must stay at the tip. Default: all nodes minus those being restarted and a
    /// tenth.
    /// </summary>
    [Id(3), Range(0, INodeRegistryGrain.NodesMax)] public int? LeastAtTip { get; init; }

    /// <summary>
    /// Minimum ready time: seconds that a node must be at the tip before the next one is restarted; default 60.
    /// </summary>
    [Id(4), Range(0, SecondsMax)] public double? Settle { get; init; }

    /// <summary>Seconds for load balancers to drain a node before its script starts; default 10.</summary>
    [Id(5), Range(0, SecondsMax)] public double? Drain { get; init; }

    /// <summary>
    /// Progress deadline: a node that gets no closer to the tip for this many seconds is marked absent; default 600.
    /// </summary>
    [Id(6), Range(0, SecondsMax)] public double? Patience { get; init; }

    /// <summary>True to start over, regardless of the progress of an earlier rolling restart.</summary>
    [Id(7)] public bool Anew { get; init; }

    /// <summary>Fingerprint of the script. It is reported for each node on which the script ran.</summary>
    [Id(8), MaxLength(64), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public string? Script { get; init; }

    /// <summary>Limits the rolling restart to a chain.</summary>
    [Id(9), JsonIgnore] public ulong? ChainId { get; init; }

    /// <summary>True if all nodes of that chain were requested.</summary>
    [Id(10), JsonIgnore] public bool IsWholeChain { get; init; }
}

/// <summary>Status of the scripts that a rolling restart command runs.</summary>
/// <remarks>Sent between grains and serialized to JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-step-post")]
public sealed record RollingRestartStepPost
{
    /// <summary>The id that the command chose at the start.</summary>
    [Id(0), MinLength(1), MaxLength(64)] public required string Command { get; init; }

    /// <summary>Exit code of each node's script, or null while it is running.</summary>
    [Id(1), JsonRequired] public Dictionary<string, int?> Scripts { get; init; } = [];

    /// <summary>True if the command is exiting, after which no node is treated as out of service.</summary>
    [Id(2)] public bool Ends { get; init; }
}
