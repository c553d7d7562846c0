using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using Orleans.CodeGeneration;
using Orleans.Concurrency;

namespace OpSync.Contracts.Ranges;

/// <summary>Anchors, open ranges, open streams and peers of one chain. Keyed by chain id.</summary>
/// <remarks>Every call for a stream is idempotent, and interleaves, so that fork choice never waits behind one.</remarks>
[Alias("opsync.IChainGrain"), Version(2)]
public interface IChainGrain : IGrainWithIntegerKey
{
    /// <summary>Opens a range, or finds the same one already open.</summary>
    [Alias("post-range")]
    Task<RangePostResult> PostRange(RangePost post);

    /// <summary>Adds an anchor of the chain. For administrators and configured sources.</summary>
    [Alias("post-anchor")]
    Task<AnchorPostResult> PostAnchor(Anchor anchor);

    /// <summary>
    /// Reports a new safe or finalized head of the trusted source, which replaces the previous one among the anchors.
    /// </summary>
    [Alias("move-head")]
    Task<AnchorPostResult> MoveHead(Anchor head);

    /// <summary>
    /// Lowers the rank of stored blocks after the trusted source has switched branches. Removes the anchors that were its heads
    /// on the old branch.
    /// </summary>
    /// <param name="maxRank">Maximum rank that the blocks keep; with no rank, the blocks are rejected.</param>
    [Alias("lower-rank")]
    Task LowerRank(BlockRange range, TrustRank maxRank);

    /// <summary>Pauses, resumes or cancels a range, if the caller is permitted to.</summary>
    [Alias("execute-range-command")]
    Task<RangeCommandResult> ExecuteRangeCommand(RangeCommand command);

    /// <summary>Cancels a range for all its owners. For ranges that OpSync has posted itself.</summary>
    [Alias("cancel-range")]
    Task<bool> CancelRange(string rangeId);

    /// <summary>Reserves the heights that no range needs for pruning. New ranges that need them wait until it ends.</summary>
    /// <param name="due">The heights that are due for pruning, from the lowest stored one.</param>
    /// <returns>The height below which blocks may be pruned.</returns>
    [Alias("reserve-pruning")]
    Task<ulong> ReservePruning(BlockRange due);

    /// <summary>Renews the reservation, which is necessary every minute, or releases it.</summary>
    [Alias("report-pruning")]
    Task ReportPruning(bool isRunning);

    /// <summary>Reports the hold outside this grain that keeps blocks that are due, so that a wait can name it.</summary>
    /// <param name="holder">Human-readable description of the holder.</param>
    [Alias("report-hold")]
    Task ReportHold(ulong first, HoldKind kind, string holder);

    /// <summary>Registers a stream, or renews its lease and that of its chunks. A lease lasts 45 s.</summary>
    [Alias("renew-stream"), AlwaysInterleave]
    Task RenewStream(string streamId);

    /// <summary>Replaces the chunks that a stream needs, and starts those that the limits allow.</summary>
    /// <returns>The status of the first chunk.</returns>
    [Alias("request-chunks"), AlwaysInterleave]
    Task<ChunkStatus> RequestChunks(ChunkDemand demand);

    /// <summary>Long poll that waits until the range of a requested chunk has ended.</summary>
    /// <param name="wait">The timeout, up to 1 s.</param>
    /// <returns>True if the range has ended without a failure.</returns>
    [Alias("wait-for-chunk"), AlwaysInterleave]
    Task<bool> WaitForChunk(ChunkRequest request, TimeSpan wait);

    /// <summary>Releases a stream's chunks. Those that no other stream needs end.</summary>
    /// <param name="isClosed">True if the stream has ended.</param>
    [Alias("release-chunks"), AlwaysInterleave]
    Task ReleaseChunks(string streamId, bool isClosed);

    /// <summary>Registers a silo as serving this chain.</summary>
    /// <param name="peerId">The silo's libp2p identity.</param>
    /// <returns>
    /// Identities of the silos that serve or have served the chain, newest last, at most 256. They are never used as peers.
    /// </returns>
    [Alias("join-silo")]
    Task<SiloList> JoinSilo(string peerId);

    /// <summary>
    /// Ensures that every unfinished range is running. Called when a silo starts and on every cluster membership change.
    /// </summary>
    [Alias("poke")]
    Task Poke();

    /// <summary>Returns a status snapshot.</summary>
    [Alias("get")]
    Task<ChainReport> GetReport();

    /// <summary>Reports that a range ended. May be lost, duplicated or delayed.</summary>
    [Alias("range-moved"), OneWay, AlwaysInterleave]
    Task RangeStateChanged(RangeStateChange change);

    /// <summary>Reports that a peer became usable or unusable. May be lost, duplicated or delayed.</summary>
    [Alias("peer-changed"), OneWay]
    Task PeerChanged(PeerAvailabilityUpdate update);

    /// <summary>Adds a peer for this chain and connects to it. Persisted before it returns.</summary>
    /// <param name="peerId">Base58 id.</param>
    /// <param name="addresses">Multiaddrs, at most 8.</param>
    /// <param name="configured">
    /// True for a peer specified by the operator, which is never evicted and gets a cooldown instead of a ban.
    /// </param>
    [Alias("add-peer")]
    Task<PeerReport> AddPeer(string peerId, [Immutable] string[] addresses, bool configured);

    /// <summary>Stops using and listing a peer until it is configured again.</summary>
    /// <returns>False if the peer was unknown.</returns>
    [Alias("forget-peer")]
    Task<bool> ForgetPeer(string peerId);
}

/// <summary>Builds and parses keys of chain grains: the chain id.</summary>
public static class ChainGrainKey
{
    /// <summary>The grain of a chain.</summary>
    public static IChainGrain GetChain(this IGrainFactory grains, ulong chainId) =>
        grains.GetGrain<IChainGrain>(unchecked((long)chainId));

    /// <summary>The chain of a chain grain or of a reader.</summary>
    public static ulong Parse(IAddressable grain) => unchecked((ulong)grain.GetPrimaryKeyLong());
}

/// <summary>Result of a <see cref="RangePost"/>.</summary>
/// <param name="RangeId">The range, or null if the request was rejected.</param>
/// <param name="Existing">True if the same range was already open.</param>
/// <param name="Refusal">Human-readable reason for the rejection; null if accepted.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-posted")]
public sealed record RangePostResult(
    [property: Id(0)] string? RangeId,
    [property: Id(1)] bool Existing,
    [property: Id(2)] string? Refusal)
{
    /// <summary>True if it was rejected because neither the request nor the chain has an anchor.</summary>
    [Id(3)] public bool LacksAnchor { get; init; }

    /// <summary>True if it was rejected for a cause that ends by itself.</summary>
    [Id(10)] public bool IsTemporary { get; init; }
}

/// <summary>Result of posting an anchor.</summary>
/// <param name="Accepted">True if the block is an anchor of the chain.</param>
/// <param name="Conflict">Hash of the different anchor or stored block that prevails at that height, if any.</param>
[GenerateSerializer, Immutable, Alias("opsync.anchor-posted")]
public sealed record AnchorPostResult([property: Id(0)] bool Accepted, [property: Id(1)] Hash32? Conflict)
{
    /// <summary>Human-readable reason why no block can exist at that height yet, or null.</summary>
    [Id(2)] public string? HeightProblem { get; init; }
}

/// <summary>The silos that serve a chain, or did.</summary>
/// <param name="PeerIds">Their libp2p identities in base58, the newest last.</param>
[GenerateSerializer, Immutable, Alias("opsync.silo-list")]
public sealed record SiloList([property: Id(0)] string[] PeerIds);

/// <summary>Reason why a peer is unusable or rate-limited.</summary>
/// <param name="Problem">A phrase that completes a sentence whose subject is the peer.</param>
/// <param name="IsOperators">True if the operator configured or protects the peer.</param>
[GenerateSerializer, Immutable, Alias("opsync.peer-trouble")]
public readonly record struct PeerProblem(
    [property: Id(0)] string PeerId, [property: Id(1)] string Problem, [property: Id(2)] bool IsOperators)
{
    /// <summary>The requests that the peer keeps failing, or null.</summary>
    [Id(20)] public SourceFailure? Failure { get; init; }

    /// <summary>True if the peer is connected but does not have this chain.</summary>
    public bool IsOtherChain => Problem == PeerAvailabilityUpdate.OtherChain;

    /// <summary>True if OpSync has disconnected the peer, because it cannot serve the peer's requests.</summary>
    public bool NeedsUnstoredBlocks => Problem.StartsWith(PeerAvailabilityUpdate.UnstoredBlocks, StringComparison.Ordinal);
}

/// <summary>A state change of a range.</summary>
/// <param name="Sequence">Increases with each message of a generation.</param>
[GenerateSerializer, Immutable, Alias("opsync.range-move")]
public sealed record RangeStateChange(
    [property: Id(0)] string RangeId,
    [property: Id(1)] long Generation,
    [property: Id(2)] long Sequence,
    [property: Id(3)] RangeState State);
