using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>How a chain and its nodes stand now.</summary>
/// <param name="BlocksPerSecond">Blocks that are stored a second.</param>
/// <param name="Lag">Age of the newest stored block in seconds; null if none is, or if the chain is not followed.</param>
/// <param name="Nodes">Age of each node's newest block in seconds; null if it is not known.</param>
[GenerateSerializer, Immutable, Alias("opsync.history-sample")]
public sealed record HistorySample(
    [property: Id(0)] double BlocksPerSecond, [property: Id(1)] double? Lag, [property: Id(2)] Dictionary<string, double?> Nodes);

/// <summary>How a chain and its nodes stood. All lists have one value for each step, the oldest first; null where nobody
/// looked or nothing was known. Values are exact to a twentieth.</summary>
/// <remarks>For grains, and in JSON as it is.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.history-report")]
public sealed record HistoryReport
{
    /// <summary>Chain.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Begin of the first step.</summary>
    [Id(1)] public required DateTimeOffset Start { get; init; }

    /// <summary>Length of a step.</summary>
    [Id(2)] public required int StepSeconds { get; init; }

    /// <summary>Blocks stored per second, the mean of the step.</summary>
    [Id(3), JsonRequired] public double?[] BlocksPerSecond { get; init; } = [];

    /// <summary>Age of the newest stored block in seconds, the greatest of the step.</summary>
    [Id(4), JsonRequired] public double?[] Lag { get; init; } = [];

    /// <summary>Its nodes.</summary>
    [Id(5), JsonRequired] public NodeHistory[] Nodes { get; init; } = [];
}

/// <summary>How a node stood.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Lag">Age of its newest block in seconds, the greatest of the step.</param>
[GenerateSerializer, Immutable, Alias("opsync.node-history")]
public sealed record NodeHistory([property: Id(0)] string Name, [property: Id(1)] double?[] Lag);
