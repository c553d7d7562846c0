using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Ranges;

/// <summary>Anchors, open ranges and peers of one chain. Keyed by chain id.</summary>
[Alias("opsync.IChainGrain"), Version(2)]
public interface IChainGrain : IGrainWithIntegerKey
{
    /// <summary>Opens a range, or finds the same one already open.</summary>
    [Alias("post-range")]
    Task<RangePostResult> PostRange(RangePost post);

    /// <summary>Adds an anchor of the chain. For administrators and configured sources.</summary>
    [Alias("post-anchor")]
    Task<AnchorPostResult> PostAnchor(Anchor anchor);

    /// <summary>The trusted source has a new safe or finalized head. It takes the place of the former one among the
    /// anchors.</summary>
    [Alias("move-head")]
    Task<AnchorPostResult> MoveHead(Anchor head);

    /// <summary>Takes rank away from stored blocks, since the trusted source has gone another way. Anchors that were its heads
    /// there are forgotten.</summary>
    /// <param name="maxRank">The highest rank that stays; with none the blocks are refused.</param>
    [Alias("lower-rank")]
    Task LowerRank(BlockRange range, TrustRank maxRank);

    /// <summary>Pauses or resumes a range. Ranges that wait for blocks of a paused one fetch them themselves.</summary>
    [Alias("pause-range")]
    Task<bool> PauseRange(string rangeId, bool on);

    /// <summary>Cancels a range.</summary>
    [Alias("cancel-range")]
    Task<bool> CancelRange(string rangeId);

    /// <summary>A silo serves this chain from now on.</summary>
    /// <param name="peerId">Its libp2p identity.</param>
    /// <returns>Identities of the silos that serve the chain or did, the newest last, at most 256. They are never asked as
    /// peers.</returns>
    [Alias("join-silo")]
    Task<SiloList> JoinSilo(string peerId);

    /// <summary>Makes sure that every unfinished range runs. Called when a silo starts, and whenever one comes or goes.</summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>A snapshot.</summary>
    [Alias("get")]
    Task<ChainReport> GetReport();

    /// <summary>A range ended. May be lost, repeated or late.</summary>
    [Alias("range-moved"), OneWay]
    Task RangeStateChanged(RangeStateChange change);

    /// <summary>A peer became usable or stopped being so. May be lost, repeated or late.</summary>
    [Alias("peer-changed"), OneWay]
    Task PeerChanged(PeerAvailabilityUpdate update);

    /// <summary>Makes a peer known as one that serves this chain, and connects to it. Persisted before it returns.</summary>
    /// <param name="peerId">Base58 id.</param>
    /// <param name="addresses">Multiaddrs, at most 8.</param>
    /// <param name="configured">True for a peer that the operator names. It is never forgotten, and rests where others are
    /// banned.</param>
    [Alias("add-peer")]
    Task<PeerReport> AddPeer(string peerId, [Immutable] string[] addresses, bool configured);

    /// <summary>Does not ask this peer any more, and does not list it. It comes back when it is configured again.</summary>
    /// <returns>False if it was not known.</returns>
    [Alias("forget-peer")]
    Task<bool> ForgetPeer(string peerId);
}

/// <summary>Builds and parses keys of chain grains: the chain id.</summary>
public static class ChainGrainKey
{
    /// <summary>The grain of a chain.</summary>
    public static IChainGrain GetChain(this IGrainFactory grains, ulong chainId) => grains.GetGrain<IChainGrain>(unchecked((long)chainId));

    /// <summary>The chain of a chain grain or of a reader.</summary>
    public static ulong Parse(IAddressable grain) => unchecked((ulong)grain.GetPrimaryKeyLong());
}

/// <summary>Asks for a range of blocks.</summary>
/// <param name="Last">Highest height, included; <see cref="ToHead"/> for the newest trusted block.</param>
/// <param name="Anchor">What the caller trusts; null to use the chain's own anchors.</param>
/// <param name="AnchorRank">Rank the caller may claim for it: "caller" unless the caller is an administrator.</param>
/// <param name="LowerLink">The block to which the range must attach, or null.</param>
/// <param name="Priority">Greater is more urgent; 0 is normal.</param>
/// <param name="PreferredPeer">Base58 id of the peer to ask first for everything, or null. A hint: others are asked where it fails.</param>
/// <param name="Deadline">When the range ends by itself, done or not; null for never.</param>
/// <param name="AnyPriority">True if the caller named no priority. If the same range is open already, it then keeps its
/// own.</param>
/// <param name="Purpose">Names what the service wants for itself; null for a range that people order. A wish has one range: the
/// latest post ends the former one.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-post")]
public sealed record RangePost(
    [property: Id(0)] ulong First,
    [property: Id(1)] ulong Last,
    [property: Id(2)] BlockId? Anchor,
    [property: Id(3)] TrustRank AnchorRank,
    [property: Id(4)] BlockId? LowerLink,
    [property: Id(5)] int Priority,
    [property: Id(6)] string? PreferredPeer = null,
    [property: Id(7)] DateTimeOffset? Deadline = null,
    [property: Id(8)] bool AnyPriority = false,
    [property: Id(9)] string? Purpose = null)
{
    /// <summary>As <see cref="Last"/>: the newest block that the chain vouches for, or the anchor if one is given.</summary>
    public const ulong ToHead = ulong.MaxValue;
}

/// <summary>The answer to a <see cref="RangePost"/>.</summary>
/// <param name="RangeId">The range, or null if it was refused.</param>
/// <param name="Existing">True if the same range was open already.</param>
/// <param name="Refusal">Why it was refused, for a person; null if it was not.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-posted")]
public sealed record RangePostResult(
    [property: Id(0)] string? RangeId,
    [property: Id(1)] bool Existing,
    [property: Id(2)] string? Refusal);

/// <summary>The answer to an anchor.</summary>
/// <param name="Accepted">True if it is an anchor of the chain now.</param>
/// <param name="Conflict">If another anchor of equal or higher rank stands at its height: that hash.</param>
[GenerateSerializer, Immutable, Alias("opsync.anchor-posted")]
public sealed record AnchorPostResult([property: Id(0)] bool Accepted, [property: Id(1)] Hash32? Conflict);

/// <summary>The silos that serve a chain, or did.</summary>
/// <param name="PeerIds">Their libp2p identities in base58, the newest last.</param>
[GenerateSerializer, Immutable, Alias("opsync.silo-list")]
public sealed record SiloList([property: Id(0)] string[] PeerIds);

/// <summary>A snapshot of a chain.</summary>
/// <param name="RangeIds">Ranges that people ordered and that have not ended.</param>
/// <param name="PeerIds">Every peer known for the chain.</param>
/// <param name="UsablePeerIds">Peers that can be asked now.</param>
/// <param name="BannedPeerIds">Peers that are banned or blocked, as far as heard.</param>
/// <param name="EndedRangeIds">Ranges that people ordered and that ended lately, oldest first, at most 256.</param>
/// <param name="SiloPeerIds">Identities of the silos that serve the chain or did. They are never asked, even if somebody names
/// them as peers.</param>
/// <param name="AvailablePeers">The peers that may be asked, with what is known of each; null from a silo that does not tell.</param>
/// <param name="PeerProblems">Peers that cannot be asked, and why, as far as heard: those of the operator first, at most 8;
/// null from a silo that does not tell.</param>
/// <param name="InternalRangeIds">Open ranges that the service ordered for itself; null from a silo that has them among the
/// others.</param>
[GenerateSerializer, Immutable, Alias("opsync.chain-report")]
public sealed record ChainReport(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] Anchor[] Anchors,
    [property: Id(2)] string[] RangeIds,
    [property: Id(3)] string[] PeerIds,
    [property: Id(4)] string[] UsablePeerIds,
    [property: Id(5)] string[] BannedPeerIds,
    [property: Id(6)] string[] EndedRangeIds,
    [property: Id(7)] string[]? SiloPeerIds = null,
    [property: Id(8)] AvailablePeer[]? AvailablePeers = null,
    [property: Id(9)] PeerProblem[]? PeerProblems = null,
    [property: Id(10)] string[]? InternalRangeIds = null)
{
    /// <summary>All ranges that have not ended.</summary>
    public IEnumerable<string> OpenRangeIds => RangeIds.Concat(InternalRangeIds ?? []);
}

/// <summary>Why a peer cannot be asked.</summary>
/// <param name="Problem">In words that continue a sentence about it.</param>
/// <param name="IsOperators">True if the operator named or protects it.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-trouble")]
public readonly record struct PeerProblem(
    [property: Id(0)] string PeerId, [property: Id(1)] string Problem, [property: Id(2)] bool IsOperators);

/// <summary>A range reached another state.</summary>
/// <param name="Sequence">Raised with each message of a generation.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-move")]
public sealed record RangeStateChange(
    [property: Id(0)] string RangeId,
    [property: Id(1)] long Generation,
    [property: Id(2)] long Sequence,
    [property: Id(3)] RangeState State);

/// <summary>Whether a peer can be asked for blocks of the chain.</summary>
/// <param name="Usable">False while it is banned, resting, unreachable or does not speak the protocol.</param>
/// <param name="InFlightMax">Requests it may have open for one range.</param>
/// <param name="BannedUntil">End of its ban or block; null if it has none.</param>
/// <param name="Headers">True if it gives headers of the chain.</param>
/// <param name="Problem">Why it is not usable and what comes next, in words for a person; empty if it is.</param>
/// <param name="Sequence">Rises with each notice of a peer. It starts at the time when the peer's grain was activated, in
/// milliseconds since 1970. 0 if the sender gives none.</param>
/// <param name="Site">The subnet it is connected from, as text; null if unknown.</param>
/// <param name="IsOperators">True if the operator named or protects it.</param>
/// <param name="Pardons">How often its lies were forgiven.</param>
/// <param name="Order">When it is asked, compared with the others.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-notice")]
public sealed record PeerAvailabilityUpdate(
    [property: Id(0)] string PeerId,
    [property: Id(1)] bool Usable,
    [property: Id(2)] int InFlightMax,
    [property: Id(3)] DateTimeOffset? BannedUntil = null,
    [property: Id(4)] bool Headers = false,
    [property: Id(5)] string Problem = "",
    [property: Id(6)] long Sequence = 0,
    [property: Id(7)] string? Site = null,
    [property: Id(8)] bool IsOperators = false,
    [property: Id(9)] long Pardons = 0,
    [property: Id(10)] PeerPreference Order = PeerPreference.Usual)
{
    /// <summary>The <see cref="Problem"/> of a peer that is connected but does not have this chain.</summary>
    public const string OtherChain = "does not serve this chain";
}
