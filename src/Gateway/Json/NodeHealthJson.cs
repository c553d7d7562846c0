using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Contracts;

namespace OpSync.Gateway.Json;

/// <summary>The result of a node's health check.</summary>
internal sealed record NodeHealthJson
{
    /// <summary>True if load balancers should use the node. The HTTP status is then 200, and otherwise 503.</summary>
    public required bool Passes { get; init; }

    /// <summary>Whether the node serves its users, or why it does not.</summary>
    [AllowedValues(
        "unknown", "serving", "failOpen", "behind", "noHead", "unreachable", "rpcClosed", "excludedBranch", "drained",
        "restarting")]
    [JsonConverter(typeof(EnumText<ServingStatus>))]
    public required ServingStatus Status { get; init; }

    /// <summary>The reason, in one human-readable line.</summary>
    public required string Reason { get; init; }

    /// <summary>True if an operator has drained the node, whatever its status; null while the drains cannot be read.</summary>
    public bool? Drained { get; init; }

    /// <summary>The lagging head at which the node is held; null for the tip.</summary>
    public string? KeptAt { get; init; }

    /// <summary>Age of the observation in seconds, if it is only the last known one; null if it is current.</summary>
    public double? StaleFor { get; init; }

    /// <summary>
    /// With fail-open, for a node that is behind or unreachable: the highest last known head of the chain's nodes. Null while the
    /// status of another node is unknown.
    /// </summary>
    public ulong? BestHead { get; init; }

    /// <summary>Age of that head in seconds.</summary>
    public double? BestLag { get; init; }

    /// <summary>
    /// With fail-open: the age in seconds of the latest head with which the sidecar of another node is ready, although OpSync
    /// cannot reach that node. Omitted if there is none.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public double? ReadyLag { get; init; }
}
