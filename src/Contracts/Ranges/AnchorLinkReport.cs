using System.Text.Json.Serialization;

namespace OpSync.Contracts.Ranges;

/// <summary>The heights above a range, up to its anchor. They are fetched first, from the top, to link the range.</summary>
[GenerateSerializer, Immutable, Alias("opsync.anchor-link-report")]
public sealed record AnchorLinkReport
{
    /// <summary>The height directly above the range.</summary>
    [Id(0)] public required ulong First { get; init; }

    /// <summary>Height of the anchor.</summary>
    [Id(1)] public required ulong Last { get; init; }

    /// <summary>Number of these heights that are durable.</summary>
    [Id(2)] public required ulong Stored { get; init; }

    /// <summary>Number of these heights.</summary>
    [JsonRequired] public ulong Total { get => Last - First + 1; init { } }
}
