using System.Globalization;
using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Ranges;

/// <summary>Quarantine of one height: candidate payloads by hash until one is proven. Keyed by <see cref="BlockGrainKey"/>.</summary>
[Alias("opsync.IBlockGrain"), Version(1)]
public interface IBlockGrain : IGrainWithIntegerCompoundKey
{
    /// <summary>Takes a checked payload into quarantine.</summary>
    [Alias("hold")]
    Task<HoldVerdict> Hold(HeldPayload payload);

    /// <summary>Hands a proven payload to the store writer.</summary>
    [Alias("promote")]
    Task<PromoteVerdict> Promote(PromoteRequest request);

    /// <summary>Drops a candidate.</summary>
    [Alias("reject")]
    Task Reject(Hash32 hash);

    /// <summary>Takes a block that was handed in from outside and whose hash was checked.</summary>
    /// <remarks>If somebody vouches for the block, or the stored block above names it as its parent, it is stored. Otherwise it
    /// goes into quarantine. Post it again to learn how it stands.</remarks>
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

/// <summary>A payload whose bytes were checked and whose hash was recomputed.</summary>
/// <param name="ParentHash">Hash of the block below.</param>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The success response of payload_by_number. Exact size, never changed, never pooled.</param>
/// <param name="Signature">The signer's 65-byte signature, if it came with the block and was checked.</param>
/// <param name="Header">The block's header in RLP, to be stored beside it; null from silos of older versions.</param>
[GenerateSerializer, Immutable, Alias("opsync.held-payload")]
public sealed record HeldPayload(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] Hash32 ParentHash,
    [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire,
    [property: Id(7)] byte[]? Signature = null,
    [property: Id(8)] byte[]? Header = null)
{
    /// <summary>What pays for <see cref="Wire"/> in the byte budget of the silo that sends it. It is not serialized: another silo
    /// pays by itself.</summary>
    [field: NonSerialized]
    public IDisposable? Lease { get; init; }
}

/// <summary>What the quarantine did with a payload, and who accounts for its bytes from then on.</summary>
public enum HoldVerdict : byte
{
    /// <summary>Dropped: it came from another silo and this one has no room, or the caller gave up waiting. The caller still
    /// accounts for the bytes.</summary>
    Refused = 0,

    /// <summary>Kept on the caller's silo. The quarantine accounts for the bytes now.</summary>
    KeptHere = 1,

    /// <summary>Kept on another silo, under that silo's accounting. The caller still accounts for its own copy.</summary>
    KeptElsewhere = 2,

    /// <summary>The same block was held already, and still is. The caller still accounts for its own copy.</summary>
    HeldBefore = 3,
}

/// <summary>A proof that a candidate is on the chain.</summary>
/// <param name="Rank">Rank of the anchor it links to; see docs/adr/0003.</param>
/// <param name="Range">Whom to acknowledge once it is durable.</param>
[GenerateSerializer, Immutable, Alias("opsync.promote-order")]
public sealed record PromoteRequest(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] TrustRank Rank,
    [property: Id(2)] RangeKey Range);

/// <summary>What the quarantine did with a promotion.</summary>
public enum PromoteVerdict : byte
{
    /// <summary>Handed to the store writer; an acknowledgement follows.</summary>
    Queued = 1,

    /// <summary>Not held here.</summary>
    Missing = 2,

    /// <summary>The store writer is full: repeat later.</summary>
    Busy = 3,

    /// <summary>It is durable and canonical already.</summary>
    Stored = 4,
}

/// <summary>A block handed in from outside, its bytes checked and its hash recomputed.</summary>
/// <param name="ParentHash">Hash of the block below.</param>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The success response of payload_by_number. Exact size, never changed, never pooled.</param>
/// <param name="Rank">Rank of whoever vouches for it (docs/adr/0003); 0 if nobody does.</param>
/// <param name="SkipQuarantine">True if it is only of use where somebody vouches for it: no quarantine keeps it.</param>
[GenerateSerializer, Immutable, Alias("opsync.posted-block")]
public sealed record PostedBlock(
    [property: Id(0)] Hash32 Hash,
    [property: Id(1)] Hash32 ParentHash,
    [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire,
    [property: Id(4)] TrustRank Rank,
    [property: Id(5)] bool SkipQuarantine = false);

/// <summary>The answer to a block that was handed in.</summary>
/// <param name="Other">If it was contradicted: the block that stands instead, at its own height or at the one below.</param>
[GenerateSerializer, Immutable, Alias("opsync.post-answer")]
public sealed record BlockPostResult([property: Id(0)] BlockPostOutcome Outcome, [property: Id(1)] BlockId? Other);

/// <summary>What was done with a block that was handed in.</summary>
public enum BlockPostOutcome : byte
{
    /// <summary>On its way to the store.</summary>
    Queued = 1,

    /// <summary>Durable, canonical and served.</summary>
    Stored = 2,

    /// <summary>Nobody vouches for it. It waits in quarantine for a few minutes at least, and is neither stored nor
    /// served.</summary>
    Quarantined = 3,

    /// <summary>A block of equal or higher rank says otherwise.</summary>
    Contradicted = 4,

    /// <summary>The quarantine of its height, the memory for payloads or the queue of the store is full.</summary>
    NoRoom = 5,

    /// <summary>The chain has no store here.</summary>
    NotServed = 6,
}
