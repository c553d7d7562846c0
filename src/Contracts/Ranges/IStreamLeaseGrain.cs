using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Metadata;
using Orleans.Concurrency;

namespace OpSync.Contracts.Ranges;

/// <summary>Tracks a chain's open streams, and fetches the chunks that they need. Implemented by the chain grain.</summary>
/// <remarks>
/// Call it only if <see cref="ChainReport.OpenStreams"/> is not null. It is a separate interface, because a higher version of
/// an existing one would fail every call to a silo of 0.6.0. Every call is idempotent.
/// </remarks>
[Alias("opsync.IStreamLeaseGrain"), Version(1), DefaultGrainType("chain")]
public interface IStreamLeaseGrain : IGrainWithIntegerKey
{
    /// <summary>Registers a stream, or renews its lease and that of its chunks. A lease lasts 45 s.</summary>
    [Alias("renew-stream")]
    Task RenewStream(string streamId);

    /// <summary>Replaces the chunks that a stream needs, and starts those that the limits allow.</summary>
    /// <returns>The status of the first chunk.</returns>
    [Alias("request-chunks")]
    Task<ChunkStatus> RequestChunks(ChunkDemand demand);

    /// <summary>Long poll that waits until the range of a requested chunk has ended.</summary>
    /// <param name="wait">The timeout, up to 1 s.</param>
    /// <returns>True if the range has ended without a failure.</returns>
    [Alias("wait-for-chunk"), AlwaysInterleave]
    Task<bool> WaitForChunk(ChunkRequest request, TimeSpan wait);

    /// <summary>Releases a stream's chunks. Those that no other stream needs end.</summary>
    /// <param name="isClosed">True if the stream has ended.</param>
    [Alias("release-chunks")]
    Task ReleaseChunks(string streamId, bool isClosed);
}

/// <summary>Builds references to a chain grain's stream leases: the key is the chain id.</summary>
public static class StreamLeaseGrainKey
{
    /// <summary>The stream leases of a chain.</summary>
    public static IStreamLeaseGrain GetStreamLeases(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IStreamLeaseGrain>(unchecked((long)chainId));
}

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
}
