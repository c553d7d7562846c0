using System.Text.Json.Serialization;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Nodes;

/// <summary>
/// Independent observations about a node. None implies another: for example, a reported head may not have been executed.
/// </summary>
/// <remarks>Sent between grains and served as JSON unchanged.</remarks>
[GenerateSerializer, Immutable, Alias("opsync.node-facts")]
public sealed record NodeFactsReport
{
    /// <summary>The head that the node reports; null if it reports none.</summary>
    [Id(0), JsonRequired] public NodeFactReport? Named { get; init; }

    /// <summary>The latest block that the node has executed; null if unknown.</summary>
    [Id(1), JsonRequired] public NodeFactReport? Executed { get; init; }

    /// <summary>The block for which the node returned INVALID, with the reason; null if there is none.</summary>
    [Id(2), JsonRequired] public NodeFactReport? Refused { get; init; }

    /// <summary>Information that the node does not provide; null if nothing is missing.</summary>
    [Id(3), JsonRequired] public NodeFactReport? Untold { get; init; }
}

/// <summary>One observation about a node.</summary>
[GenerateSerializer, Immutable, Alias("opsync.node-fact")]
public sealed record NodeFactReport
{
    /// <summary>The block concerned; null if there is none.</summary>
    [Id(0), JsonRequired] public BlockId? Block { get; init; }

    /// <summary>When the observation was first made.</summary>
    [Id(1), JsonRequired] public DateTimeOffset Since { get; init; }

    /// <summary>The node's message, or a description of the observation; or null.</summary>
    [Id(2), JsonRequired] public string? Note { get; init; }
}
