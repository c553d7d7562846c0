using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Heads;

/// <summary>Result of requesting an anchor from the trusted sources.</summary>
/// <param name="Block">The block, or null.</param>
/// <param name="Problem">Human-readable reason why there is no block; null if there is one.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-anchor")]
public sealed record SourceAnchorResult([property: Id(0)] BlockId? Block, [property: Id(1)] string? Problem)
{
    /// <summary>True if there is no block now, but the same request may succeed later.</summary>
    [Id(2)] public bool IsTemporary { get; init; }
}
