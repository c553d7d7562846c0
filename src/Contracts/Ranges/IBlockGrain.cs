using System.Globalization;
using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Ranges;

/// <summary>
/// Quarantine for one height: holds candidate payloads by hash until one is verified. Keyed by <see cref="BlockGrainKey"/>.
/// </summary>
[Alias("opsync.IBlockGrain"), Version(1)]
public interface IBlockGrain : IGrainWithIntegerCompoundKey
{
    /// <summary>Quarantines a validated payload.</summary>
    [Alias("hold")]
    Task<HoldVerdict> Hold(HeldPayload payload);

    /// <summary>Passes a verified payload to the store writer.</summary>
    [Alias("promote")]
    Task<PromoteVerdict> Promote(PromoteRequest request);

    /// <summary>Drops a candidate.</summary>
    [Alias("reject")]
    Task Reject(Hash32 hash);

    /// <summary>Accepts an externally submitted block whose hash has been verified.</summary>
    /// <remarks>
    /// The block is stored if it is trusted or is the parent of the stored block above. Otherwise it is quarantined. Post it
    /// again to query its status.
    /// </remarks>
    [Alias("post")]
    Task<BlockPostResult> Post(PostedBlock block);
}

/// <summary>Builds and parses keys of block grains: the number, extended by the chain id in decimal.</summary>
public static class BlockGrainKey
{
    /// <summary>The quarantine of a height.</summary>
    public static IBlockGrain GetBlock(this IGrainFactory grains, ulong chainId, ulong number) =>
        grains.GetGrain<IBlockGrain>(unchecked((long)number), chainId.ToString(CultureInfo.InvariantCulture));

    /// <summary>The chain and the height of a block grain.</summary>
    public static (ulong ChainId, ulong Number) Parse(IAddressable grain)
    {
        long number = grain.GetPrimaryKeyLong(out string? chain);
        return (ulong.Parse(chain!, CultureInfo.InvariantCulture), unchecked((ulong)number));
    }
}

/// <summary>A payload whose bytes were validated and whose hash was recomputed.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="Wire">The success response of payload_by_number. Exact size, never modified, never pooled.</param>
/// <param name="Signature">The signer's 65-byte signature, if it was received with the block and verified.</param>
/// <param name="Header">The RLP-encoded header, stored alongside the block; null for a submitted block.</param>
[GenerateSerializer, Immutable, Alias("opsync.held-payload")]
public sealed record HeldPayload(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] Hash32 ParentHash,
    [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire,
    [property: Id(7)] byte[]? Signature = null,
    [property: Id(8)] byte[]? Header = null)
{
    /// <summary>
    /// Lease for <see cref="Wire"/> in the sending silo's memory budget. Not serialized: a remote silo takes its own lease.
    /// </summary>
    [field: NonSerialized]
    public IDisposable? Lease { get; init; }
}

/// <summary>Result of quarantining a payload, including which side accounts for its memory afterward.</summary>
public enum HoldVerdict : byte
{
    /// <summary>
    /// Dropped: the payload came from another silo and this silo's memory budget is exhausted, or the caller stopped waiting. The
    /// caller still accounts for the bytes.
    /// </summary>
    Refused = 0,

    /// <summary>Kept on the caller's silo. The quarantine accounts for the bytes now.</summary>
    KeptHere = 1,

    /// <summary>Kept on another silo, under that silo's accounting. The caller still accounts for its own copy.</summary>
    KeptElsewhere = 2,

    /// <summary>The same block was held already, and still is. The caller still accounts for its own copy.</summary>
    HeldBefore = 3,
}

/// <summary>Requests promotion of a candidate that has been verified to be on the chain.</summary>
/// <param name="Rank">Rank of the anchor it links to; see docs/internals/adr/0003.</param>
/// <param name="Range">The range that receives the acknowledgment once the block is durable.</param>
[GenerateSerializer, Immutable, Alias("opsync.promote-order")]
public sealed record PromoteRequest(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] TrustRank Rank,
    [property: Id(2)] RangeKey Range);

/// <summary>Result of a promotion.</summary>
public enum PromoteVerdict : byte
{
    /// <summary>Passed to the store writer; an acknowledgment follows.</summary>
    Queued = 1,

    /// <summary>Not held here.</summary>
    Missing = 2,

    /// <summary>The store writer's queue is full: retry later.</summary>
    Busy = 3,

    /// <summary>The block is already durable and canonical.</summary>
    Stored = 4,
}

/// <summary>An externally submitted block whose bytes were validated and whose hash was recomputed.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="Wire">The success response of payload_by_number. Exact size, never modified, never pooled.</param>
/// <param name="Rank">Trust rank (docs/internals/adr/0003); 0 if untrusted.</param>
/// <param name="SkipQuarantine">True to drop the block instead of quarantining it if it is untrusted.</param>
[GenerateSerializer, Immutable, Alias("opsync.posted-block")]
public sealed record PostedBlock(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] Hash32 ParentHash,
    [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire,
    [property: Id(4)] TrustRank Rank,
    [property: Id(5)] bool SkipQuarantine = false);

/// <summary>Result of submitting a block.</summary>
/// <param name="Other">On a conflict: the competing block, at the same height or the one below.</param>
[GenerateSerializer, Immutable, Alias("opsync.post-answer")]
public sealed record BlockPostResult([property: Id(0)] BlockPostOutcome Outcome, [property: Id(1)] BlockId? Other);

/// <summary>Outcome of submitting a block.</summary>
public enum BlockPostOutcome : byte
{
    /// <summary>Queued for the store.</summary>
    Queued = 1,

    /// <summary>Durable, canonical and served.</summary>
    Stored = 2,

    /// <summary>
    /// The block is untrusted. It stays in quarantine for at least a few minutes, and is neither stored nor served.
    /// </summary>
    Quarantined = 3,

    /// <summary>The block conflicts with a block of equal or higher rank.</summary>
    Contradicted = 4,

    /// <summary>The quarantine for its height, the payload memory budget or the store's queue is full.</summary>
    NoRoom = 5,

    /// <summary>The chain has no store here.</summary>
    NotServed = 6,
}
