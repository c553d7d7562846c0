using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Heads;

/// <summary>
/// Follows the tip of one chain: its heads, the basis for trusting them, and the gaps below. Keyed by chain id.
/// </summary>
[Alias("opsync.IHeadGrain"), Version(3)]
public interface IHeadGrain : IGrainWithIntegerKey
{
    /// <summary>
    /// Reports the signed blocks that a silo received by gossip. Each silo calls this every few seconds, even without blocks.
    /// </summary>
    /// <returns>The currently accepted signers.</returns>
    [Alias("heard")]
    Task<SignerSet> ReportGossip(GossipedBlocks gossip);

    /// <summary>Reports a trusted source's response, or the reason it failed.</summary>
    [Alias("source-told")]
    Task ReportSourceHeads(SourceUpdate update);

    /// <summary>Reports the signer read from the L1 contract, or the reason the read failed.</summary>
    [Alias("signer-read")]
    Task ReportSigner(SignerUpdate update);

    /// <summary>
    /// Returns the block of a trusted source that reports the height as finalized, and whose safe head is on OpSync's chain. No
    /// stored blocks link it to that chain, so it has only a caller's rank.
    /// </summary>
    [Alias("find-anchor")]
    Task<SourceAnchorResult> FindAnchor(ulong number);

    /// <summary>
    /// Reports that the chain is complete up to a trusted block. The block becomes the unsafe head, unless the head is higher.
    /// </summary>
    [Alias("reached")]
    Task Reached(L2BlockRef block);

    /// <summary>
    /// Reports an execution client's executed head and the block it rejected as invalid. The report expires unless it is repeated
    /// every 30 seconds.
    /// </summary>
    [Alias("client-stands"), AlwaysInterleave]
    Task ReportClientHead(ClientHeadUpdate update);

    /// <summary>Activates the grain, and makes it check the store for reorgs.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>Returns a status snapshot.</summary>
    [Alias("get"), AlwaysInterleave]
    Task<HeadsReport> GetReport();

    /// <summary>
    /// Returns a snapshot once <see cref="HeadsReport.Sequence"/> exceeds a value, or after a timeout (long poll).
    /// </summary>
    /// <param name="after">Last sequence number known to the caller.</param>
    /// <param name="wait">Maximum wait, up to 1 s.</param>
    [Alias("wait"), AlwaysInterleave]
    Task<HeadsReport> Wait(long after, TimeSpan wait);
}

/// <summary>Builds references to head grains: the key is the chain id.</summary>
public static class HeadGrainKey
{
    /// <summary>The grain that follows a chain.</summary>
    public static IHeadGrain GetHeads(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IHeadGrain>(unchecked((long)chainId));
}

/// <summary>Signed blocks that a silo received by gossip.</summary>
/// <param name="Blocks">In arrival order, at most 64.</param>
/// <param name="MeshPeers">Number of mesh peers that forward new blocks to this silo.</param>
/// <param name="UnknownSigner">
/// Address that signed blocks in place of the known signer, if several peers sent such blocks; or null.
/// </param>
/// <param name="ClockAhead">
/// If all new blocks were rejected for their timestamps: seconds by which they are ahead of the silo's clock.
/// </param>
/// <param name="HasUnknownSigner">True if a recent block was signed by an address other than the known signer.</param>
[GenerateSerializer, Immutable, Alias("opsync.heard-blocks")]
public sealed record GossipedBlocks(
    [property: Id(0)] GossipedBlock[] Blocks,
    [property: Id(1)] int MeshPeers,
    [property: Id(2)] string Silo,
    [property: Id(3)] string? UnknownSigner = null,
    [property: Id(4)] long? ClockAhead = null,
    [property: Id(5)] bool HasUnknownSigner = false)
{
    /// <summary>The silo's peers; null if not reported.</summary>
    [Id(6)] public GossipPeerCounts? Peers { get; init; }

    /// <summary>Blocks that the silo will write unless another silo has stored them; or null.</summary>
    [Id(7)] public BlockId[]? Deferred { get; init; }

    /// <summary>The new signer of a rotation, once the silo has accepted one of its blocks; otherwise null.</summary>
    [Id(8)] public string? ConfirmedSigner { get; init; }

    /// <summary>A sample of the new blocks that other keys have signed, while the signer is the built-in one.</summary>
    [Id(9)] public BlockId[] ByOtherKeys { get; init; } = [];

    /// <summary>A sample of the new blocks that the built-in signer has signed, while it is suspended.</summary>
    [Id(10)] public BlockId[] BySuspendedSigner { get; init; } = [];
}

/// <summary>A signed block and the result of storing it.</summary>
/// <param name="IsStored">True if it is durable.</param>
/// <param name="IsCanonical">True if it is the canonical block at its height.</param>
/// <param name="From">The peer that sent it, if known.</param>
[GenerateSerializer, Immutable, Alias("opsync.heard-block")]
public readonly record struct GossipedBlock(
    [property: Id(0)] L2BlockRef Block,
    [property: Id(1)] bool IsStored,
    [property: Id(2)] bool IsCanonical,
    [property: Id(3)] string? From = null);

/// <summary>Head status of an execution client.</summary>
/// <param name="Node">Name of the node.</param>
/// <param name="Client">Client implementation; empty if not reported.</param>
/// <param name="Machine">The node's IP address; null if unknown.</param>
/// <param name="Executed">Latest executed block; null if unknown.</param>
/// <param name="Rejected">Last block for which it returned INVALID; null if there is none or the block was reorged out.</param>
/// <param name="Run">
/// Changes when the client changes version, reconnects or is resumed, which retracts its earlier INVALID votes.
/// </param>
/// <param name="IsWitness">True if the client is not sent the latest blocks, or cannot reject them.</param>
[GenerateSerializer, Immutable, Alias("opsync.client-standing")]
public sealed record ClientHeadUpdate(
    [property: Id(0)] string Node, [property: Id(1)] string Client, [property: Id(2)] string? Machine,
    [property: Id(3)] BlockId? Executed, [property: Id(4)] BlockId? Rejected, [property: Id(5)] string Run,
    [property: Id(6)] bool IsWitness = false);

/// <summary>The accepted block signers.</summary>
/// <param name="Current">Address in hex, or null if no signatures are accepted.</param>
/// <param name="Previous">The previous signer, while its signatures are still accepted; or null.</param>
/// <param name="OnlyLinked">
/// True while some signed blocks are rejected: a signed block is then accepted only if its parent is canonical.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.signer-set")]
public sealed record SignerSet(
    [property: Id(0)] string? Current, [property: Id(1)] string? Previous = null, [property: Id(2)] bool OnlyLinked = false)
{
    /// <summary>The lowest rejected blocks. Null if none is known.</summary>
    [Id(3)] public BlockId[]? Excluded { get; init; }

    /// <summary>The <see cref="GossipedBlocks.Deferred"/> blocks that are stored; null if none were looked up.</summary>
    [Id(4)] public BlockId[]? Stored { get; init; }

    /// <summary>The previous signer, while only other nodes may still accept it; or null.</summary>
    [Id(5)] public string? Retired { get; init; }

    /// <summary>
    /// The built-in signer, unless L1 or a setting names the signer. It is suspended while no signer is accepted.
    /// </summary>
    [Id(6)] public string? BuiltIn { get; init; }
}

/// <summary>Result of reading the signer from the L1 endpoint.</summary>
/// <param name="Signer">Address in hex, or null if the read failed.</param>
/// <param name="Problem">Human-readable reason for the failure.</param>
/// <param name="L1Time">Timestamp of the L1 block at which the signer was read; null after a failure.</param>
[GenerateSerializer, Immutable, Alias("opsync.signer-news")]
public sealed record SignerUpdate(
    [property: Id(0)] string? Signer, [property: Id(1)] string? Problem = null, [property: Id(2)] DateTimeOffset? L1Time = null);
