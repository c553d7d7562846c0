using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Fetching;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Peers;

/// <summary>Policy and accounting of one peer: token buckets, in-flight limit, score, ban. Keyed by <see cref="PeerGrainKey"/>.
/// The silo's swarm owns the socket.</summary>
[Alias("opsync.IPeerGrain"), Version(3)]
public interface IPeerGrain : IGrainWithStringKey
{
    /// <summary>Adds addresses and a chain, marks the peer as configured or not, and connects. Persisted before it returns.</summary>
    [Alias("configure")]
    Task<PeerReport> Configure(PeerSetup setup);

    /// <summary>A range asks for blocks. Takes as many requests as the policy allows, in the order given, and starts them on the
    /// silo's link. Never waits for the network. What is refused, the range asks of other peers.</summary>
    [Alias("fetch")]
    Task<FetchBatchResult> Fetch(FetchBatch batch);

    /// <summary>Asks the source a question, and waits for the checked answer. Whoever asks need not know what the source
    /// speaks.</summary>
    /// <returns><see cref="FetchOutcome.NotAsked"/> if the source cannot be asked now, or not as much.</returns>
    [Alias("ask"), AlwaysInterleave]
    Task<PeerResponse> Send(ulong chainId, PeerRequest request);

    /// <summary>The silo's link reports how requests ended.</summary>
    [Alias("report")]
    Task Report(OutcomeBatch batch);

    /// <summary>Blocks that the peer gave a range are proven and stored. Only now were these good answers.</summary>
    [Alias("proven")]
    Task ReportVerified(int blocks);

    /// <summary>A range accuses the peer. It is charged once a final block proves the lie, and never without.</summary>
    [Alias("charge")]
    Task ReportHashMismatch(HashMismatchReport report);

    /// <summary>The peer broke the rules of gossip, which is proven.</summary>
    /// <param name="chainId">Chain of the message, or 0 if it was of none.</param>
    [Alias("misbehaved")]
    Task ReportMisbehavior(ulong chainId);

    /// <summary>Requests of a range are not wanted any more.</summary>
    [Alias("cancel")]
    Task Cancel(RangeKey range);

    /// <summary>Single requests of a range are not wanted any more: another peer was faster. No fault of this one.</summary>
    [Alias("cancel-requests")]
    Task CancelRequests(RangeKey range, [Immutable] ulong[] requestIds);

    /// <summary>The silo's link tells that the connection changed, or that it learned something new of the peer. If another
    /// activation commands the link, this is ignored.</summary>
    /// <param name="state">What the link knows.</param>
    /// <param name="epoch">Epoch of the activation that commands the link.</param>
    /// <returns>Epoch of this activation. If it is greater than <paramref name="epoch"/>, the link is not needed any
    /// more.</returns>
    [Alias("link")]
    Task<long> LinkChanged(LinkState state, long epoch);

    /// <summary>An operator keeps the peer out. Persisted before it returns.</summary>
    /// <param name="until">When the block ends; null for until further notice.</param>
    [Alias("block")]
    Task<PeerReport> Block(DateTimeOffset? until);

    /// <summary>An operator lifts a block, a ban, and the rest after a lie, and forgives the lies. Persisted before it returns.</summary>
    [Alias("unblock")]
    Task<PeerReport> Unblock();

    /// <summary>An operator protects the peer from bans, as if the configuration named it, or ends the protection. Persisted
    /// before it returns. A block keeps out even a protected peer.</summary>
    [Alias("protect")]
    Task<PeerReport> Protect(bool on);

    /// <summary>A snapshot for people.</summary>
    [Alias("get")]
    Task<PeerReport> GetReport();

    /// <summary>Forgets the peer's addresses and chains, and disconnects. Its score and a ban stay. Persisted before it
    /// returns.</summary>
    /// <returns>False for a peer of the configuration, which stays.</returns>
    [Alias("forget")]
    Task<bool> Forget();
}

/// <summary>Builds references: the key is the canonical base58 text of the peer id, or an <see cref="EndpointKey"/>.</summary>
public static class PeerGrainKey
{
    /// <summary>The grain of a peer.</summary>
    public static IPeerGrain GetPeer(this IGrainFactory grains, string peerId) => grains.GetGrain<IPeerGrain>(peerId);
}

/// <summary>How a peer is to be used.</summary>
/// <param name="Addresses">Multiaddrs, at most 8; names are resolved at each dial.</param>
/// <param name="Configured">True for a peer of the configuration. It is never forgotten, and rests where others are
/// banned.</param>
/// <param name="Found">True for a peer that discovery found. It is forgotten when it stays away.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-setup")]
public sealed record PeerSetup(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] string[] Addresses,
    [property: Id(2)] bool Configured,
    [property: Id(3)] bool Found = false);

/// <summary>A batch of requests of one range to one peer.</summary>
/// <param name="Range">Where the outcomes go.</param>
/// <param name="Items">Most urgent first, at most 64.</param>
/// <param name="Priority">Priority of the range; greater is more urgent. If ranges want more than the peer gives, it decides
/// their shares.</param>
/// <param name="Rank">Rank of the range's anchor. If an item names the hash of its block, the block is stored with this
/// rank.</param>
[GenerateSerializer, Immutable, Alias("opsync.fetch-order")]
public sealed record FetchBatch(
    [property: Id(0)] RangeKey Range, [property: Id(1)] BlockRequest[] Items, [property: Id(2)] int Priority = 0, [property: Id(3)] TrustRank Rank = TrustRank.None);

/// <summary>How many items of a <see cref="FetchBatch"/> were taken, from its start.</summary>
/// <param name="Accepted">Number of items in flight now; the rest is refused.</param>
/// <param name="RetryAfter">The peer is not to be asked again before this time has passed; zero if all were taken.</param>
/// <param name="Reason">Why the rest was refused.</param>
[GenerateSerializer, Immutable, Alias("opsync.fetch-answer")]
public sealed record FetchBatchResult(
    [property: Id(0)] int Accepted,
    [property: Id(1)] TimeSpan RetryAfter,
    [property: Id(2)] RefusalReason Reason);

/// <summary>Ended requests of one peer.</summary>
/// <param name="Items">At most 64, in the order in which they ended.</param>
/// <param name="Sender">Names the silo's process, from its start to its end. If it is empty, every batch counts.</param>
/// <param name="Sequence">Rises with each batch of a sender to a peer. A batch that is sent again keeps its number, and counts
/// once.</param>
[GenerateSerializer, Immutable, Alias("opsync.outcomes")]
public sealed record OutcomeBatch(
    [property: Id(0)] CompletedRequest[] Items,
    [property: Id(1)] Guid Sender = default,
    [property: Id(2)] long Sequence = 0);

/// <summary>One ended request.</summary>
/// <param name="Elapsed">From opening the stream to the end of the answer, less the time spent waiting for memory here.</param>
/// <param name="FirstByteAfter">From opening the stream to the first byte of the answer; zero if none came.</param>
/// <param name="Late">True if the request was reported as timed out before, and its answer came later.</param>
/// <param name="ChainId">Chain of the block asked for; 0 from a silo that does not tell.</param>
/// <param name="RulesMismatch">If the answer was malformed: what suggests that the configured rules of the chain are wrong, and that the
/// peer did not lie. Otherwise null.</param>
/// <param name="AwaitsVerification">True for a well-formed block that may still be of another chain: <see cref="IPeerGrain.ReportVerified"/>
/// follows if it is not.</param>
[GenerateSerializer, Immutable, Alias("opsync.fetch-end")]
public readonly record struct CompletedRequest(
    [property: Id(0)] FetchOutcome Outcome,
    [property: Id(1)] int Bytes,
    [property: Id(2)] TimeSpan Elapsed,
    [property: Id(3)] TimeSpan FirstByteAfter = default,
    [property: Id(4)] bool Late = false,
    [property: Id(5)] ulong ChainId = 0,
    [property: Id(6)] ulong Number = 0,
    [property: Id(7)] ChainRulesMismatch? RulesMismatch = null,
    [property: Id(8)] bool AwaitsVerification = false);

/// <summary>A peer gave another block than a range trusts.</summary>
/// <param name="Sent">What the peer sent.</param>
/// <param name="Trusted">The trusted hash of that height.</param>
/// <param name="Rank">Rank of the range's anchor. A final one proves the lie; below it, only a final block of that height
/// does.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-charge")]
public sealed record HashMismatchReport(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] BlockId Sent,
    [property: Id(2)] Hash32 Trusted,
    [property: Id(3)] TrustRank Rank = TrustRank.None);

/// <summary>What a silo knows of its connection to a peer.</summary>
/// <param name="Connected">True if streams can be opened.</param>
/// <param name="Problem">If not connected: why, in words for a person; empty if unknown.</param>
/// <param name="Identified">True once the peer told its protocols.</param>
/// <param name="Chains">Chains it serves payload_by_number for, as far as told and known here.</param>
/// <param name="Agent">User agent, at most 64 characters.</param>
/// <param name="MayGrantMore">True for another OpSync, which may grant more requests than an op-node does.</param>
/// <param name="HeaderChains">Chains it gives headers for; none unless told.</param>
/// <param name="Site">The subnet it is connected from, as text; null if unknown.</param>
/// <param name="Order">When it is asked, compared with other peers.</param>
/// <param name="Limit">Requests per second that it was found to grant, if it says at once what is too much; null if it has
/// refused none.</param>
[GenerateSerializer, Immutable, Alias("opsync.link-state")]
public sealed record LinkState(
    [property: Id(0)] bool Connected,
    [property: Id(1)] string Problem,
    [property: Id(2)] bool Identified,
    [property: Id(3)] ulong[] Chains,
    [property: Id(4)] string Agent,
    [property: Id(5)] bool MayGrantMore = false,
    [property: Id(6)] ulong[]? HeaderChains = null,
    [property: Id(7)] string? Site = null,
    [property: Id(8)] PeerPreference Order = PeerPreference.Usual,
    [property: Id(9)] double? Limit = null);
