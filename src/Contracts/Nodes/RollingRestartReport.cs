using System.ComponentModel.DataAnnotations;
using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Nodes;

/// <summary>How far nodes are that are restarted in turn.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-report")]
public sealed record RollingRestartReport
{
    /// <summary>Why a call was refused; null if it was not.</summary>
    [Id(0), JsonIgnore] public string? Refusal { get; init; }

    /// <summary>True while a command runs the scripts.</summary>
    [Id(1), JsonRequired, JsonPropertyName("held")] public bool IsHeld { get; init; }

    /// <summary>True if nothing more happens by itself: all are done, or one has failed.</summary>
    [Id(2), JsonRequired, JsonPropertyName("over")] public bool IsOver { get; init; }

    /// <summary>What the next node waits for, or why it stopped and what to do; null if there is nothing to say.</summary>
    [Id(3), JsonRequired] public string? Note { get; init; }

    /// <summary>The nodes in their order; none if nobody has asked yet.</summary>
    [Id(4), JsonRequired] public RollingRestartNodeReport[] Nodes { get; init; } = [];

    /// <summary>What the second service of the fleet restarts now.</summary>
    [Id(5), JsonIgnore] public RemoteRestarts Elsewhere { get; init; } = new();

    /// <summary>The client that is restarted since it was stuck; or null.</summary>
    [Id(6), JsonIgnore] public string? Stuck { get; init; }

    /// <summary>The pause of all nodes, or null.</summary>
    [Id(7), JsonIgnore] public FleetPauseReport? Pause { get; init; }

    /// <summary>True while a node is restarted on purpose, here or by the second service.</summary>
    public bool Restarts(string node) =>
        IsHeld && Nodes.Any(n => n.IsOut && n.Name == node) || Elsewhere?.Out.Contains(node) == true;

    /// <summary>True if balancers are to leave a node. Where there is no other, they keep it as long as it is fresh.</summary>
    public bool IsOut(string node) => IsHeld && Nodes.Any(n => n.IsOut && !n.IsAlone && n.Name == node)
        || Elsewhere?.Out.Contains(node) == true && !Elsewhere.Alone.Contains(node);
}

/// <summary>How far a node is that is restarted in turn.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.turn-node-report")]
public sealed record RollingRestartNodeReport
{
    /// <summary>Its name.</summary>
    [Id(0)] public required string Name { get; init; }

    /// <summary>How far it is. While it is away, its script is to run.</summary>
    [AllowedValues("waiting", "leaving", "away", "returning", "done", "failed", "absent")]
    [Id(1), JsonRequired, JsonConverter(typeof(EnumText<RollingRestartStage>))] public RollingRestartStage Stage { get; init; }

    /// <summary>Its newest block, as far as known.</summary>
    [Id(2), JsonRequired] public BlockId? Head { get; init; }

    /// <summary>True if its chain has no other node.</summary>
    [Id(3), JsonIgnore] public bool IsAlone { get; init; }

    /// <summary>True from the word to balancers until it is back.</summary>
    [JsonIgnore] public bool IsOut => Stage is RollingRestartStage.Leaving or RollingRestartStage.Away or RollingRestartStage.Returning;
}
