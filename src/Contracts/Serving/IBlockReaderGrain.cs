using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using Orleans.CodeGeneration;

namespace OpSync.Contracts.Serving;

/// <summary>Pages of stored blocks of one chain. Stateless; keyed by chain id.</summary>
[Alias("opsync.IBlockReaderGrain"), Version(1)]
public interface IBlockReaderGrain : IGrainWithIntegerKey
{
    /// <summary>Canonical blocks in ascending order, ending at the first absent height or a limit.</summary>
    [Alias("read")]
    Task<BlockPage> Read(BlockPageQuery query);

    /// <summary>The block with a hash, canonical or not, or null.</summary>
    [Alias("by-hash")]
    Task<StoredPayload?> GetByHash(Hash32 hash);

    /// <summary>
    /// Returns the stored headers of the lowest 1,024 heights of a span at most, in ascending order and of any trust rank. They
    /// end at the first absent height. Blocks that older versions have stored have none.
    /// </summary>
    [Alias("headers")]
    Task<CanonicalHeaderList> GetHeaders(BlockRange span);

    /// <summary>Returns the hashes of a block's ancestors, canonical or not, from its parent downward.</summary>
    /// <param name="countMax">Maximum number of hashes, 1 to 1,024. They end earlier at a block that is not stored.</param>
    [Alias("ancestors")]
    Task<Hash32[]> GetAncestors(BlockId block, int countMax);

    /// <summary>Returns a block's ancestor at a lower height, or null unless canonical blocks link the two.</summary>
    [Alias("canonical-ancestor")]
    Task<BlockId?> GetCanonicalAncestor(BlockId descendant, ulong number);

    /// <summary>Returns the contiguous runs of durable canonical blocks that overlap the span.</summary>
    [Alias("islands")]
    Task<BlockRunList> GetRuns(BlockRange span);

    /// <summary>Returns the highest canonical block, or null if there is none. There may be gaps below it.</summary>
    [Alias("head")]
    Task<BlockId?> GetHead();

    /// <summary>Does nothing. A response shows that the nearest silo is processing calls.</summary>
    [Alias("ping")]
    Task Ping();

    /// <summary>The rank of a block that is canonical and served (docs/internals/adr/0003), or null.</summary>
    [Alias("rank")]
    Task<byte?> GetRank(BlockId block);
}

/// <summary>Builds references to readers: the key is the chain id.</summary>
public static class ReaderGrainKey
{
    /// <summary>A reader of a chain.</summary>
    public static IBlockReaderGrain GetReader(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IBlockReaderGrain>(unchecked((long)chainId));

    /// <summary>
    /// Returns a reader with a fresh key that belongs to no chain. A successful ping shows that grains can be activated.
    /// </summary>
    public static IBlockReaderGrain GetNewReader(this IGrainFactory grains, TimeProvider time) =>
        grains.GetGrain<IBlockReaderGrain>(-time.GetTimestamp());
}

/// <summary>Selects the blocks to read.</summary>
/// <param name="CountMax">Maximum number of blocks, 1 to 1,024.</param>
/// <param name="BytesMax">Maximum wire bytes, up to 4 MiB; at least one block is returned.</param>
/// <param name="IncludeCallers">
/// True to include blocks backed only by a caller's anchor. For readers that supplied that anchor themselves.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.page-query")]
public sealed record BlockPageQuery(
    [property: Id(0)] ulong First,
    [property: Id(1)] ulong Last,
    [property: Id(2)] int CountMax,
    [property: Id(3)] int BytesMax,
    [property: Id(5)] bool IncludeCallers = false)
{
    /// <summary>For fewer bytes of payloads, a query for their headers costs more than hashing their transactions.</summary>
    public const int HeaderQueryBytesMin = 32 << 10;

    /// <summary>If set, the page is empty unless stored blocks link it to this block, which must not be below it.</summary>
    [Id(6)] public BlockId? Descendant { get; init; }

    /// <summary>True to add the stored headers, unless the page is so small that deriving them costs less.</summary>
    [Id(7)] public bool IncludeHeaders { get; init; }

    /// <summary>Returns the query for the blocks of a completed range, or this query if there is no range.</summary>
    public BlockPageQuery Within(RangeReport? range) =>
        range is { HasChainRank: false } ? this with { IncludeCallers = true, Descendant = range.LastBlock } : this;
}

/// <summary>A page of blocks.</summary>
[GenerateSerializer, Immutable, Alias("opsync.page")]
public sealed record BlockPage([property: Id(0)] StoredPayload[] Blocks);

/// <summary>A stored block.</summary>
/// <param name="ParentHash">Hash of the block below.</param>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The success response of payload_by_number. Never changed.</param>
/// <param name="Signature">The unsafe block signer's 65-byte signature, if known.</param>
[GenerateSerializer, Immutable, Alias("opsync.stored-payload")]
public sealed record StoredPayload(
    [property: Id(0)] BlockId Block,
    [property: Id(1)] Hash32 ParentHash,
    [property: Id(2)] ulong Timestamp,
    [property: Id(3)] byte[] Wire,
    [property: Id(4)] byte[]? Signature)
{
    /// <summary>The header in RLP; null unless it was requested and is stored.</summary>
    [Id(5)] public byte[]? Header { get; init; }
}

/// <summary>Stored headers of canonical blocks.</summary>
[GenerateSerializer, Immutable, Alias("opsync.canonical-headers")]
public sealed record CanonicalHeaderList([property: Id(0)] CanonicalHeader[] Headers);

/// <summary>The stored header of a canonical block.</summary>
[GenerateSerializer, Immutable, Alias("opsync.canonical-header")]
public readonly record struct CanonicalHeader([property: Id(0)] BlockId Block, [property: Id(1)] byte[] Rlp);

/// <summary>Contiguous runs of durable blocks.</summary>
[GenerateSerializer, Immutable, Alias("opsync.islands")]
public sealed record BlockRunList([property: Id(0)] BlockRun[] Runs);
