using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Nodes;

/// <summary>The results of observe mode for one chain.</summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.observation-report")]
public sealed record ObservationReport
{
    /// <summary>The chain's id.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Number of observed nodes.</summary>
    [Id(1)] public required int Nodes { get; init; }

    /// <summary>Number of stalls in the last 7 days in which OpSync would have taken over.</summary>
    [Id(2)] public required int Stalls { get; init; }

    /// <summary>Total duration of those stalls.</summary>
    [Id(3)] public required long StallSeconds { get; init; }

    /// <summary>Number of observed execution clients that respond, and have finalized the same chain as OpSync.</summary>
    [Id(4)] public required int ConfirmedBy { get; init; }

    /// <summary>Height up to which all of those clients have done so; null if there are none.</summary>
    [Id(5)] public required ulong? ConfirmedHeight { get; init; }

    /// <summary>The same as human-readable text.</summary>
    [Id(6)] public required string Text { get; init; }
}

/// <summary>A stall of an observed client in which OpSync would have taken over.</summary>
/// <param name="Block">Height of the client's head.</param>
/// <param name="At">When the client was first seen at that head.</param>
/// <param name="EndedAt">Null while the stall lasts.</param>
[GenerateSerializer, Immutable, Alias("opsync.node-stall-report")]
public sealed record NodeStallReport(
    [property: Id(0)] ulong Block, [property: Id(1)] DateTimeOffset At, [property: Id(2)] DateTimeOffset? EndedAt);

/// <summary>The blocks that a client and OpSync have finalized at one height.</summary>
[GenerateSerializer, Immutable, Alias("opsync.finality-comparison")]
public sealed record FinalityComparison([property: Id(0)] BlockId Client, [property: Id(1)] BlockId Own)
{
    /// <summary>The compared height.</summary>
    public ulong Number => Own.Number;

    /// <summary>True if the blocks differ.</summary>
    public bool IsConflict => Client != Own;
}
