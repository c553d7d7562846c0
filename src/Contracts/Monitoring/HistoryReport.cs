using System.Text.Json.Serialization;

namespace OpSync.Contracts.Monitoring;

/// <summary>Current metrics of a chain and its nodes.</summary>
/// <param name="BlocksPerSecond">Blocks stored per second.</param>
/// <param name="Lag">Age of the latest stored block in seconds; null if none is stored or the chain is not followed.</param>
/// <param name="Nodes">Age of each node's head in seconds; null if unknown.</param>
[GenerateSerializer, Immutable, Alias("opsync.history-sample")]
public sealed record HistorySample(
    [property: Id(0)] double BlocksPerSecond, [property: Id(1)] double? Lag, [property: Id(2)] Dictionary<string, double?> Nodes);

/// <summary>
/// Metric history of a chain and its nodes. Each list has one value per step, oldest first; null where no sample was taken or the
/// value was unknown. Values are accurate to 5%.
/// </summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.history-report")]
public sealed record HistoryReport
{
    /// <summary>Chain id.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Start of the first step.</summary>
    [Id(1)] public required DateTimeOffset Start { get; init; }

    /// <summary>Length of a step.</summary>
    [Id(2)] public required int StepSeconds { get; init; }

    /// <summary>Mean blocks stored per second in each step.</summary>
    [Id(3), JsonRequired] public double?[] BlocksPerSecond { get; init; } = [];

    /// <summary>Maximum age of the latest stored block in each step, in seconds.</summary>
    [Id(4), JsonRequired] public double?[] Lag { get; init; } = [];

    /// <summary>History of the chain's nodes.</summary>
    [Id(5), JsonRequired] public NodeHistory[] Nodes { get; init; } = [];
}

/// <summary>Lag history of a node.</summary>
/// <param name="Name">Node name.</param>
/// <param name="Lag">Maximum age of the node's head in each step, in seconds.</param>
[GenerateSerializer, Immutable, Alias("opsync.node-history")]
public sealed record NodeHistory([property: Id(0)] string Name, [property: Id(1)] double?[] Lag);
