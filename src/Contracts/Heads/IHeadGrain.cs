using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Heads;

/// <summary>Follows the tip of one chain: its heads, who vouches for them, and the gaps below. Keyed by chain id.</summary>
[Alias("opsync.IHeadGrain"), Version(3)]
public interface IHeadGrain : IGrainWithIntegerKey
{
    /// <summary>A silo tells which signed blocks it heard. It calls every few seconds, also without any.</summary>
    /// <returns>Whose signatures count now.</returns>
    [Alias("heard")]
    Task<SignerSet> ReportGossip(GossipedBlocks gossip);

    /// <summary>What the trusted source said, or why it did not.</summary>
    [Alias("source-told")]
    Task ReportSourceHeads(SourceUpdate update);

    /// <summary>The signer as the L1 contract names it, or why it could not be read.</summary>
    [Alias("signer-read")]
    Task ReportSigner(SignerUpdate update);

    /// <summary>A gateway names trusted sources. They count while no silo has one of its own.</summary>
    [Alias("offer-source")]
    Task OfferSource(GatewaySourceConfig offer);

    /// <summary>The chain is complete up to a block that somebody vouches for. It is the unsafe head, unless that is
    /// higher.</summary>
    [Alias("reached")]
    Task Reached(L2BlockRef block);

    /// <summary>An execution client calls a block of the chain invalid. Silos of former versions say so once; others tell where
    /// the client stands.</summary>
    [Alias("called-invalid")]
    Task ReportInvalidBlock(InvalidBlock claim);

    /// <summary>Where an execution client stands: what it has executed, and what it calls invalid. Said again every half minute,
    /// or it counts no more.</summary>
    [Alias("client-stands"), AlwaysInterleave]
    Task ReportClientHead(ClientHeadUpdate update);

    /// <summary>Wakes the grain.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>A snapshot.</summary>
    [Alias("get"), AlwaysInterleave]
    Task<HeadsReport> GetReport();

    /// <summary>A snapshot once <see cref="HeadsReport.Sequence"/> is above a number, or after a time.</summary>
    /// <param name="after">The last sequence that is known.</param>
    /// <param name="wait">Longest wait, up to 20 s.</param>
    [Alias("wait"), AlwaysInterleave, ResponseTimeout("00:00:30")]
    Task<HeadsReport> Wait(long after, TimeSpan wait);
}

/// <summary>Builds references to head grains: the key is the chain id.</summary>
public static class HeadGrainKey
{
    /// <summary>The grain that follows a chain.</summary>
    public static IHeadGrain GetHeads(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IHeadGrain>(unchecked((long)chainId));
}

/// <summary>Signed blocks that a silo heard by gossip.</summary>
/// <param name="Blocks">In the order in which they came, at most 64.</param>
/// <param name="MeshPeers">Peers that pass new blocks on to this silo.</param>
/// <param name="UnknownSigner">Address whose signatures came instead of the signer's, if several peers sent them; or null.</param>
/// <param name="ClockAhead">If all new blocks were refused for their time: seconds by which they are ahead of the silo's
/// clock.</param>
/// <param name="HasUnknownSigner">True if somebody else than the signer signed a block lately.</param>
[GenerateSerializer, Immutable, Alias("opsync.heard-blocks")]
public sealed record GossipedBlocks(
    [property: Id(0)] GossipedBlock[] Blocks,
    [property: Id(1)] int MeshPeers,
    [property: Id(2)] string Silo,
    [property: Id(3)] string? UnknownSigner = null,
    [property: Id(4)] long? ClockAhead = null,
    [property: Id(5)] bool HasUnknownSigner = false);

/// <summary>A signed block, and what the store did with it.</summary>
/// <param name="IsStored">True if it is durable.</param>
/// <param name="IsCanonical">True if it is the stored block of its height that readers get.</param>
/// <param name="From">The peer that sent it, if it is known.</param>
[GenerateSerializer, Immutable, Alias("opsync.heard-block")]
public readonly record struct GossipedBlock(
    [property: Id(0)] L2BlockRef Block,
    [property: Id(1)] bool IsStored,
    [property: Id(2)] bool IsCanonical,
    [property: Id(3)] string? From = null);

/// <summary>A block that an execution client calls invalid.</summary>
/// <param name="Node">Name of the node that says so.</param>
/// <param name="Client">Which program it runs, for instance <c>reth</c> or <c>Geth</c>; empty if it does not say.</param>
/// <param name="Machine">The IP address where it runs; null or empty if nobody knows.</param>
[GenerateSerializer, Immutable, Alias("opsync.invalid-block")]
public sealed record InvalidBlock(
    [property: Id(0)] BlockId Block, [property: Id(1)] string Node, [property: Id(2)] string Client,
    [property: Id(3)] string? Machine = null);

/// <summary>Where an execution client stands.</summary>
/// <param name="Node">Name of the node.</param>
/// <param name="Client">Which program it runs; empty if it does not say.</param>
/// <param name="Machine">The IP address where it runs; null if nobody knows.</param>
/// <param name="Executed">The newest block that it has executed; null if unknown.</param>
/// <param name="Rejected">The block that it called invalid last; null if there is none, or the chain has left it.</param>
/// <param name="Run">Another one if the client has another version, came back, or was resumed: it takes back what it called
/// invalid.</param>
/// <param name="IsWitness">True if it is not offered the newest blocks, or cannot refuse them.</param>
[GenerateSerializer, Immutable, Alias("opsync.client-standing")]
public sealed record ClientHeadUpdate(
    [property: Id(0)] string Node, [property: Id(1)] string Client, [property: Id(2)] string? Machine,
    [property: Id(3)] BlockId? Executed, [property: Id(4)] BlockId? Rejected, [property: Id(5)] string Run,
    [property: Id(6)] bool IsWitness = false);

/// <summary>Whose signatures count.</summary>
/// <param name="Current">Address in hex, or null if nobody's signatures count.</param>
/// <param name="Previous">The signer before, while its signatures count too; or null.</param>
/// <param name="OnlyLinked">True while signed blocks are refused: a signature counts only where the parent is a block that
/// readers have.</param>
[GenerateSerializer, Immutable, Alias("opsync.signer-set")]
public sealed record SignerSet(
    [property: Id(0)] string? Current, [property: Id(1)] string? Previous = null, [property: Id(2)] bool OnlyLinked = false);

/// <summary>An answer of a trusted source.</summary>
/// <param name="Unsafe">Its newest block, or null if unknown.</param>
/// <param name="Safe">Its safe block, or null.</param>
/// <param name="Finalized">Its finalized block, or null.</param>
/// <param name="StatusJson">The answer to <c>optimism_syncStatus</c> in UTF-8; null from an execution client.</param>
/// <param name="Problem">Why there is no answer, for a person; null if there is one. The rest is null then.</param>
/// <param name="LocalSafe">Its newest block that was derived from L1. With interop the safe one waits for other chains.</param>
/// <param name="Source">Which source it is: its URL. Null stands for the first one.</param>
/// <param name="At">Its block at the height that it was asked for, if it was.</param>
/// <param name="L1">Height of L1 as it sees it; 0 if it does not say.</param>
/// <param name="Kind">What it was found to be.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-news")]
public sealed record SourceUpdate(
    [property: Id(0)] L2BlockRef? Unsafe,
    [property: Id(1)] L2BlockRef? Safe,
    [property: Id(2)] L2BlockRef? Finalized,
    [property: Id(3)] byte[]? StatusJson,
    [property: Id(4)] string? Problem = null,
    [property: Id(5)] L2BlockRef? LocalSafe = null,
    [property: Id(6)] string? Source = null,
    [property: Id(7)] L2BlockRef? At = null,
    [property: Id(8)] ulong L1 = 0,
    [property: Id(9)] SourceKind? Kind = null);

/// <summary>An answer of the L1 endpoint.</summary>
/// <param name="Signer">Address in hex, or null if it could not be read.</param>
/// <param name="Problem">Why not, for a person.</param>
[GenerateSerializer, Immutable, Alias("opsync.signer-news")]
public sealed record SignerUpdate([property: Id(0)] string? Signer, [property: Id(1)] string? Problem = null);

/// <summary>Trusted sources that a gateway's configuration names.</summary>
/// <param name="Url">HTTP endpoint of JSON-RPC.</param>
/// <param name="Kind">What answers there: a <c>SourceKind</c>.</param>
/// <param name="Headers">Names and values of headers in turn.</param>
/// <param name="IsKindInferred">True if nobody said what answers there: <paramref name="Kind"/> is a guess.</param>
/// <param name="Others">More sources of the chain.</param>
/// <param name="DuplicateOf">URL of an earlier one that speaks with the same voice; null if there is none.</param>
[GenerateSerializer, Immutable, Alias("opsync.source-offer")]
public sealed record GatewaySourceConfig(
    [property: Id(0)] string Url, [property: Id(1)] SourceKind Kind, [property: Id(2)] string[] Headers,
    [property: Id(3)] bool IsKindInferred = false, [property: Id(4)] GatewaySourceConfig[]? Others = null,
    [property: Id(5)] string? DuplicateOf = null);
