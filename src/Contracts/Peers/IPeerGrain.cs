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
    /// <summary>
    /// Adds addresses and a chain, marks the peer as configured or not, and connects. Persisted before it returns.
    /// </summary>
    [Alias("configure")]
    Task<PeerReport> Configure(PeerSetup setup);

    /// <summary>
    /// Requests blocks for a range. Accepts as many requests as the policy allows, in the given order, and starts them on the
    /// silo's link. Never waits for the network. The range sends the rejected requests to other peers.
    /// </summary>
    [Alias("fetch")]
    Task<FetchBatchResult> Fetch(FetchBatch batch);

    /// <summary>
    /// Sends a request to the data source and waits for the verified response. The caller need not know which protocols the data
    /// source supports.
    /// </summary>
    /// <returns>
    /// <see cref="FetchOutcome.NotAsked"/> if the data source is unavailable, or at its limit for blocks. Other requests to an
    /// execution client wait briefly for its limits, and then end as <see cref="FetchOutcome.RateLimited"/>.
    /// </returns>
    [Alias("ask"), AlwaysInterleave]
    Task<PeerResponse> Send(ulong chainId, PeerRequest request);

    /// <summary>Reports the outcomes of requests. Called by the silo's link.</summary>
    [Alias("report")]
    Task Report(OutcomeBatch batch);

    /// <summary>
    /// Reports that blocks the peer served to a range are verified and stored. Only then are the responses counted as good.
    /// </summary>
    [Alias("proven")]
    Task ReportVerified(int blocks);

    /// <summary>
    /// Reports that the peer served a block that conflicts with a range's trusted hash. The peer is penalized only once a
    /// finalized block proves the misbehavior.
    /// </summary>
    [Alias("charge")]
    Task ReportHashMismatch(HashMismatchReport report);

    /// <summary>Reports a proven violation of the gossip rules.</summary>
    /// <param name="chainId">Chain of the message, or 0 if it belongs to none.</param>
    [Alias("misbehaved")]
    Task ReportMisbehavior(ulong chainId);

    /// <summary>Cancels all requests of a range.</summary>
    [Alias("cancel")]
    Task Cancel(RangeKey range);

    /// <summary>
    /// Cancels individual requests of a range because another peer responded first. This peer is not penalized.
    /// </summary>
    [Alias("cancel-requests")]
    Task CancelRequests(RangeKey range, [Immutable] ulong[] requestIds);

    /// <summary>
    /// Reports a change of the connection or new information about the peer. Called by the silo's link; ignored if another
    /// activation owns the link.
    /// </summary>
    /// <param name="state">Current link state.</param>
    /// <param name="epoch">Epoch of the activation that owns the link.</param>
    /// <returns>Epoch of this activation. If it is greater than <paramref name="epoch"/>, the link is no longer needed.</returns>
    [Alias("link")]
    Task<long> LinkChanged(LinkState state, long epoch);

    /// <summary>Blocks the peer on an operator's request. Persisted before it returns.</summary>
    /// <param name="until">When the block expires; null for indefinite.</param>
    [Alias("block")]
    Task<PeerReport> Block(DateTimeOffset? until);

    /// <summary>
    /// Lifts a block, a ban or a misbehavior cooldown on an operator's request, and clears the penalties. Persisted before it
    /// returns.
    /// </summary>
    [Alias("unblock")]
    Task<PeerReport> Unblock();

    /// <summary>
    /// Protects the peer from bans like a configured peer, or removes the protection. Persisted before it returns. An operator's
    /// block applies even to a protected peer.
    /// </summary>
    [Alias("protect")]
    Task<PeerReport> Protect(bool on);

    /// <summary>Returns a snapshot for display.</summary>
    [Alias("get")]
    Task<PeerReport> GetReport();

    /// <summary>
    /// Removes the peer's addresses and chains, and disconnects. Its score and any ban remain. Persisted before it returns.
    /// </summary>
    /// <returns>False for a configured peer, which is not removed.</returns>
    [Alias("forget")]
    Task<bool> Forget();
}

/// <summary>Builds references: the key is the canonical base58 text of the peer id, or an <see cref="EndpointKey"/>.</summary>
public static class PeerGrainKey
{
    /// <summary>The grain of a peer.</summary>
    public static IPeerGrain GetPeer(this IGrainFactory grains, string peerId) => grains.GetGrain<IPeerGrain>(peerId);
}

/// <summary>Settings for a peer.</summary>
/// <param name="Addresses">Multiaddrs, at most 8; host names are resolved on each dial.</param>
/// <param name="Configured">True for a configured peer, which is never evicted and gets a cooldown instead of a ban.</param>
/// <param name="Found">True for a discovered peer, which is evicted if it stays unreachable.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-setup")]
public sealed record PeerSetup(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] string[] Addresses,
    [property: Id(2)] bool Configured,
    [property: Id(3)] bool Found = false);

/// <summary>A batch of requests from one range to one peer.</summary>
/// <param name="Range">The range that receives the outcomes.</param>
/// <param name="Items">Most urgent first, at most 64.</param>
/// <param name="Priority">Higher is more urgent; see <see cref="RangePriority"/>.</param>
/// <param name="Rank">
/// Rank of the range's anchor. If an item specifies its block hash, the block is stored with this rank.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.fetch-order")]
public sealed record FetchBatch(
    [property: Id(0)] RangeKey Range, [property: Id(1)] BlockRequest[] Items,
    [property: Id(2)] int Priority = 0, [property: Id(3)] TrustRank Rank = TrustRank.None)
{
    /// <summary>The caller whose share the range uses when demand exceeds the peer's capacity.</summary>
    [Id(4)] public string Caller { get; init; } = "";

    /// <summary>True if the range is receiving no blocks from this peer, or has received none yet.</summary>
    [Id(5)] public bool IsUnproductive { get; init; }
}

/// <summary>How many leading items of a <see cref="FetchBatch"/> were accepted.</summary>
/// <param name="Accepted">Number of items now in flight; the rest were rejected.</param>
/// <param name="RetryAfter">Minimum delay before the next request to the peer; zero if all items were accepted.</param>
/// <param name="Reason">Why the rest were rejected.</param>
[GenerateSerializer, Immutable, Alias("opsync.fetch-answer")]
public sealed record FetchBatchResult(
    [property: Id(0)] int Accepted,
    [property: Id(1)] TimeSpan RetryAfter,
    [property: Id(2)] RefusalReason Reason)
{
    /// <summary>The silo that sends the requests; null outside a cluster.</summary>
    [Id(50)] public string? Silo { get; init; }
}

/// <summary>Completed requests of one peer.</summary>
/// <param name="Items">At most 256, in completion order.</param>
/// <param name="Sender">Identifies the silo process for its lifetime.</param>
/// <param name="Sequence">
/// Increases with each batch from a sender to a peer. A resent batch keeps its number and is applied once.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.outcomes")]
public sealed record OutcomeBatch(
    [property: Id(0)] CompletedRequest[] Items,
    [property: Id(1)] Guid Sender,
    [property: Id(2)] long Sequence);

/// <summary>One completed request.</summary>
/// <param name="Elapsed">Time from opening the stream to the end of the response, excluding local waits for memory.</param>
/// <param name="FirstByteAfter">Time from opening the stream to the first response byte; zero if none arrived.</param>
/// <param name="Late">True if the response arrived after the request was reported as timed out.</param>
/// <param name="ChainId">Chain of the requested block.</param>
/// <param name="RulesMismatch">
/// For a malformed response, evidence that the configured chain rules are wrong and the peer is not at fault. Otherwise null.
/// </param>
/// <param name="AwaitsVerification">
/// True for a well-formed block that could still belong to another chain. <see cref="IPeerGrain.ReportVerified"/> follows once it
/// is verified.
/// </param>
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

/// <summary>Reports that a peer served a block other than the one a range trusts.</summary>
/// <param name="Sent">The block that the peer sent.</param>
/// <param name="Trusted">The trusted hash at that height.</param>
/// <param name="Rank">
/// Rank of the range's anchor. A finalized anchor proves the misbehavior; with a lower rank, only a finalized block at that
/// height does.
/// </param>
[GenerateSerializer, Immutable, Alias("opsync.peer-charge")]
public sealed record HashMismatchReport(
    [property: Id(0)] ulong ChainId,
    [property: Id(1)] BlockId Sent,
    [property: Id(2)] Hash32 Trusted,
    [property: Id(3)] TrustRank Rank = TrustRank.None);

/// <summary>State of a silo's connection to a peer.</summary>
/// <param name="Connected">True if streams can be opened.</param>
/// <param name="Problem">Human-readable reason for being disconnected; empty if unknown.</param>
/// <param name="Identified">True once the peer has reported its protocols.</param>
/// <param name="Chains">Locally known chains for which it advertises payload_by_number.</param>
/// <param name="Agent">User agent, at most 64 characters.</param>
/// <param name="MayGrantMore">True for another OpSync instance, which may allow a higher request rate than op-node.</param>
/// <param name="HeaderChains">Chains for which it advertises headers.</param>
/// <param name="Site">The subnet it is connected from, as a string; null if unknown.</param>
/// <param name="Order">Its preference relative to other peers.</param>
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
    [property: Id(8)] PeerPreference Order = PeerPreference.Usual)
{
    private const string BannedProblem = "banned";

    /// <summary>The failed call that is the reason for being disconnected, or null.</summary>
    [Id(10)] public SourceError? Error { get; init; }

    /// <summary>The requests that the peer keeps failing, the most important first.</summary>
    [Id(11)] public SourceFailure[] Failures { get; init; } = [];

    /// <summary>True if it serves consecutive blocks in one response, even without headers.</summary>
    [Id(12)] public bool ServesRuns { get; init; }

    /// <summary>True if the connection was closed because the peer is banned or blocked.</summary>
    public bool IsBanned => Problem == BannedProblem;

    /// <summary>Returns the state of this link while the peer is banned or blocked.</summary>
    public LinkState AsBanned() => this with { Connected = false, Problem = BannedProblem };
}
