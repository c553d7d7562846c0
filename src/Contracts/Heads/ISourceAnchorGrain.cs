using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Metadata;

namespace OpSync.Contracts.Heads;

/// <summary>Requests anchors for old ranges from a chain's trusted sources. Implemented by the head grain.</summary>
/// <remarks>
/// It is separate from <see cref="IHeadGrain"/>, because a higher version of that interface would fail every call to a silo of
/// 0.5.0.
/// </remarks>
[Alias("opsync.ISourceAnchorGrain"), Version(1), DefaultGrainType("heads")]
public interface ISourceAnchorGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Returns the block of a source that reports the height as finalized, and whose safe head is on OpSync's chain. No stored
    /// blocks link it to that chain, so it has only a caller's rank.
    /// </summary>
    [Alias("find-anchor")]
    Task<SourceAnchorResult> FindAnchor(ulong number);
}

/// <summary>Builds references to a head grain's source anchors: the key is the chain id.</summary>
public static class SourceAnchorGrainKey
{
    /// <summary>The source anchors of a chain.</summary>
    public static ISourceAnchorGrain GetSourceAnchors(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<ISourceAnchorGrain>(unchecked((long)chainId));
}

/// <summary>Result of requesting an anchor from the trusted sources.</summary>
/// <param name="Block">The block, or null.</param>
/// <param name="Problem">Human-readable reason why there is no block; null if there is one.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-anchor")]
public sealed record SourceAnchorResult([property: Id(0)] BlockId? Block, [property: Id(1)] string? Problem)
{
    /// <summary>True if there is no block now, but the same request may succeed later.</summary>
    [Id(2)] public bool IsTemporary { get; init; }

    /// <summary>
    /// False if a silo of 0.6.0 responded. It accepts a block from a source on a dead branch, and never sets
    /// <see cref="IsTemporary"/>.
    /// </summary>
    [Id(3)] public bool IsChecked { get; init; }
}
