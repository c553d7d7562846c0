using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Ranges;

/// <summary>Status of a sync target, for display and for the API.</summary>
[GenerateSerializer, Immutable, Alias("opsync.target-report")]
public sealed record TargetReport
{
    /// <summary>Hash of the block.</summary>
    [Id(0)] public required Hash32 Hash { get; init; }

    /// <summary>Its height, once that is known.</summary>
    [Id(1)] public ulong? Number { get; init; }

    /// <summary>Current status.</summary>
    [Id(2)] public required TargetState State { get; init; }

    /// <summary>Peers and RPC endpoints that were tried, in order.</summary>
    [Id(3)] public string[] Asked { get; init; } = [];

    /// <summary>The range that backfills its ancestors if there are many; or null.</summary>
    [Id(4)] public string? RangeId { get; init; }

    /// <summary>When it was posted.</summary>
    [Id(5)] public required DateTimeOffset Began { get; init; }

    /// <summary>When it ended, or null.</summary>
    [Id(6)] public DateTimeOffset? Ended { get; init; }

    /// <summary>When the target is abandoned; null for never.</summary>
    [Id(7)] public DateTimeOffset? Deadline { get; init; }

    /// <summary>Human-readable reason for the outcome, if the state alone does not explain it; or null.</summary>
    [Id(8)] public string? Text { get; init; }

    /// <summary>Names of the tokens that posted it; null if they were not recorded.</summary>
    [Id(9)] public string[]? PostedBy { get; init; }
}
