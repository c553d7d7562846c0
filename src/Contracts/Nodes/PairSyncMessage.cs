using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;

namespace OpSync.Contracts.Nodes;

/// <summary>A sync message between the two instances of an HA pair.</summary>
/// <remarks>Sent between grains and serialized to JSON unchanged. Unknown members are skipped.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.pair-news")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record PairSyncMessage
{
    /// <summary>Maximum number of decisions per message.</summary>
    public const int DecisionsMax = 32;

    /// <summary>Run id of the sender, which changes on every start.</summary>
    [Id(0), MinLength(1), MaxLength(64)] public required string Run { get; init; }

    /// <summary>
    /// Operator decisions that the receiver has not acknowledged yet. Never included in a response, because they contain node
    /// secrets.
    /// </summary>
    [Id(1), JsonRequired, MaxLength(DecisionsMax)] public PairEntry[] Decisions { get; init; } = [];

    /// <summary>Nodes that the sender is currently restarting.</summary>
    [Id(2), JsonRequired] public RemoteRestarts Turn { get; init; } = new();

    /// <summary>Keys of the fleet incidents for which that instance has sent alerts.</summary>
    [Id(3), JsonRequired] public string[] Told { get; init; } = [];

    /// <summary>The sender's human-readable health status.</summary>
    [Id(4), JsonRequired] public string Verdict { get; init; } = "";

    /// <summary>Nodes that were resumed during the fleet-wide pause. Only in a response.</summary>
    [Id(5), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public PauseExemptions? Exemptions { get; init; }

    /// <summary>The settings that both instances must share, by chain id. Only in a response.</summary>
    [Id(110), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Dictionary<string, Dictionary<string, string>>? Chains { get; init; }
}

/// <summary>Nodes for which an operator has ended one version of the fleet-wide pause.</summary>
[GenerateSerializer, Immutable, Alias("opsync.pause-exemptions")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record PauseExemptions
{
    /// <summary>The sender's change counter in the version vector of the fleet-wide pause.</summary>
    [Id(0)] public required long Own { get; init; }

    /// <summary>The receiver's change counter in that version vector, as known to the sender.</summary>
    [Id(1)] public required long Others { get; init; }

    /// <summary>Names of the nodes.</summary>
    [Id(2)] public required string[] Nodes { get; init; }
}

/// <summary>
/// An operator decision sent to the other instance. Times are relative, in seconds, because the clocks may differ.
/// </summary>
[GenerateSerializer, Immutable, Alias("opsync.pair-entry")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record PairEntry
{
    /// <summary>Identifies the subject of the decision.</summary>
    [Id(0), MinLength(1), MaxLength(100)] public required string Key { get; init; }

    /// <summary>The decided value; empty for the initial state.</summary>
    [Id(1), MaxLength(300)] public required string Value { get; init; }

    /// <summary>The sender's change counter in the version vector.</summary>
    [Id(2)] public required long Own { get; init; }

    /// <summary>The receiver's change counter in the version vector, as known to the sender.</summary>
    [Id(3)] public required long Others { get; init; }

    /// <summary>Seconds since the last change.</summary>
    [Id(4), Range(0, 1e9)] public double Age { get; init; }

    /// <summary>Seconds until the decision expires; null for never.</summary>
    [Id(5), Range(-1e9, 1e9)] public double? Left { get; init; }

    /// <summary>Setup of an added node; or null.</summary>
    [Id(6)] public NodeSetup? Setup { get; init; }
}

/// <summary>Nodes that the other instance of the HA pair is restarting.</summary>
[GenerateSerializer, Immutable, Alias("opsync.turn-elsewhere")]
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Skip)]
public sealed record RemoteRestarts
{
    /// <summary>Nodes that are out of service for a rolling restart.</summary>
    [Id(0), JsonRequired] public string[] Out { get; init; } = [];

    /// <summary>The subset that are the only node of their chain, which load balancers keep in rotation.</summary>
    [Id(1), JsonRequired] public string[] Alone { get; init; } = [];

    /// <summary>The client that is being restarted because it was stuck; or null.</summary>
    [Id(2)] public string? Stuck { get; init; }

    /// <summary>True while the instance's rolling restart is in progress, even if no node is currently down.</summary>
    [Id(3)] public bool IsHeld { get; init; }

    /// <summary>True if the instance has priority when both start a rolling restart at the same time.</summary>
    [Id(4)] public bool IsFirst { get; init; }

    /// <summary>The chains to which the rolling restarts are limited; null if they are not.</summary>
    [Id(5), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] public ulong[]? Chains { get; init; }

    /// <summary>Returns the restarts without the rolling restarts of other chains.</summary>
    public RemoteRestarts ForChain(ulong chainId) =>
        Chains?.Contains(chainId) == false ? this with { Out = [], Alone = [], IsHeld = false } : this;

    /// <summary>True if no restart is in progress or pending.</summary>
    public bool IsIdle() => !IsHeld && !HasNodeDown();

    /// <summary>True if a node is currently out of service.</summary>
    public bool HasNodeDown() => Out.Length > 0 || Stuck is not null;
}

/// <summary>A fleet-wide pause.</summary>
[GenerateSerializer, Immutable, Alias("opsync.fleet-pause")]
public sealed record FleetPauseReport
{
    /// <summary>When it began.</summary>
    [Id(0)] public DateTimeOffset Begun { get; init; }

    /// <summary>Remaining duration.</summary>
    [Id(1)] public TimeSpan Left { get; init; }

    /// <summary>Reason for the pause; may be empty.</summary>
    [Id(2)] public string Why { get; init; } = "";
}
