using OpSync.Codec.OpStack;

namespace OpSync.Contracts.Heads;

/// <summary>The members of a <see cref="SourceUpdate"/> that show whether the source derives blocks.</summary>
/// <param name="Head">Number of its L1 head, or of its unsafe head if it reports no L1 head.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-position")]
public sealed record SourcePosition(
    [property: Id(0)] ulong Head, [property: Id(1)] L2BlockRef? Safe, [property: Id(2)] ulong PendingSafe,
    [property: Id(3)] ulong L1Time, [property: Id(4)] ulong L1DerivedTime)
{
    /// <summary>True if <see cref="L1DerivedTime"/> does not show how far it has derived.</summary>
    [Id(5)] public bool HidesDerivation { get; init; }
}
