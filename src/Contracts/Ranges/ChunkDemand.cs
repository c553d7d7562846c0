using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Ranges;

/// <summary>The chunks that a stream needs.</summary>
/// <param name="Caller">See <see cref="RangePost.Caller"/>.</param>
/// <param name="Chunks">At least one, in ascending order. All but the first are the stream's look-ahead.</param>
[GenerateSerializer, Immutable, Alias("opsync.chunk-demand")]
public sealed record ChunkDemand(
    [property: Id(0)] string StreamId, [property: Id(1)] string Caller, [property: Id(2)] ChunkRequest[] Chunks)
{
    /// <summary>The ranks that the stream accepts for an anchor of the chain; null for all.</summary>
    [Id(3)] public TrustRank[]? AnchorRanks { get; init; }

    /// <summary>The stream also accepts an anchor that stored blocks link to one of these.</summary>
    [Id(4)] public BlockId[] Heads { get; init; } = [];

    /// <summary>True if the caller lacks the scope admin, so that the caller quota applies.</summary>
    [Id(5)] public bool IsUnderQuota { get; init; }
}

/// <summary>Consecutive blocks that a stream needs.</summary>
/// <param name="SourceAnchor">The highest block, from a trusted source; null to use an anchor of the chain.</param>
[GenerateSerializer, Immutable, Alias("opsync.chunk-request")]
public sealed record ChunkRequest([property: Id(0)] BlockRange Heights, [property: Id(1)] BlockId? SourceAnchor);

/// <summary>Status of a chunk.</summary>
/// <param name="Text">Human-readable reason why the chunk is not stored; empty if it is.</param>
/// <param name="Anchor">The block to which a stored chunk links; null in other states.</param>
[GenerateSerializer, Immutable, Alias("opsync.chunk-status")]
public sealed record ChunkStatus(
    [property: Id(0)] ChunkState State, [property: Id(1)] string Text, [property: Id(2)] Anchor? Anchor = null);

/// <summary>The state of a <see cref="ChunkStatus"/>.</summary>
public enum ChunkState : byte
{
    /// <summary>The chunk is being fetched, or waits for a limit or for pruning.</summary>
    Waiting = 0,

    /// <summary>All blocks are stored, and link to the anchor.</summary>
    Stored = 1,

    /// <summary>Neither the request nor the chain has an anchor that the stream accepts.</summary>
    NoAnchor = 2,

    /// <summary>The source's anchor conflicts with the canonical chain, or with the blocks that peers serve.</summary>
    Conflict = 3,

    /// <summary>The blocks would have to be fetched, and the caller quota is used up.</summary>
    OverQuota = 4,
}
