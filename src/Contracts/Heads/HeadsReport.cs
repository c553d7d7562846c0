using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Heads;

/// <summary>A chain's heads and sync status, for display and for the API.</summary>
[GenerateSerializer, Immutable, Alias("opsync.heads-report")]
public sealed record HeadsReport
{
    /// <summary>Creates the report for a chain with no known blocks.</summary>
    public static HeadsReport Of(ulong chainId, long sequence, FollowState state, string text = "") => new()
    {
        ChainId = chainId,
        Sequence = sequence,
        State = state,
        Text = text,
        Unsafe = null,
        Safe = null,
        Finalized = null,
        Stored = null,
        From = null,
        Missing = 0,
        Signer = null,
    };

    /// <summary>Chain id.</summary>
    [Id(0)] public required ulong ChainId { get; init; }

    /// <summary>Increases whenever a head, <see cref="Stored"/> or the state changes.</summary>
    [Id(1)] public required long Sequence { get; init; }

    /// <summary>Behind, caught up or live.</summary>
    [Id(2)] public required FollowState State { get; init; }

    /// <summary>Human-readable explanation of the state and suggested action; may be empty.</summary>
    [Id(3)] public required string Text { get; init; }

    /// <summary>Latest trusted block.</summary>
    [Id(4)] public required Head? Unsafe { get; init; }

    /// <summary>Latest block derived from L1, as reported by the trusted source.</summary>
    [Id(5)] public required Head? Safe { get; init; }

    /// <summary>Latest block derived from finalized L1 blocks, as reported by the trusted source.</summary>
    [Id(6)] public required Head? Finalized { get; init; }

    /// <summary>Highest block of the contiguous stored chain that starts at <see cref="From"/>.</summary>
    [Id(7)] public required BlockId? Stored { get; init; }

    /// <summary>Height from which the chain is kept contiguous.</summary>
    [Id(8)] public required ulong? From { get; init; }

    /// <summary>Blocks missing between <see cref="From"/> and <see cref="Unsafe"/>, as far as known.</summary>
    [Id(9)] public required ulong Missing { get; init; }

    /// <summary>Address of the signer in hex, or null if none is known.</summary>
    [Id(10)] public required string? Signer { get; init; }

    /// <summary>The previous signer, while its signatures are still accepted; or null.</summary>
    [Id(11)] public string? PreviousSigner { get; init; }

    /// <summary>Origin of the signer address: <c>configuration</c>, <c>network</c> (a known network) or <c>L1</c>.</summary>
    [Id(12)] public string? SignerFrom { get; init; }

    /// <summary>When L1 last confirmed the signer; null if the signer is not read from L1.</summary>
    [Id(13)] public DateTimeOffset? SignerReadAt { get; init; }

    /// <summary>Combined status of the trusted sources; null if none is configured.</summary>
    [Id(14)] public SourceReport? Source { get; init; }

    /// <summary>True if the unsafe head is unknown, and a trusted source or the signer may still report it.</summary>
    public bool AwaitsUnsafeHead => Unsafe is null && State != FollowState.Off;

    /// <summary>Number of gossip mesh peers that forward new blocks to this instance.</summary>
    [Id(15)] public int MeshPeers { get; init; }

    /// <summary>The status of gossip. Null until a silo has reported its peers.</summary>
    [Id(70)] public GossipReport? Gossip { get; init; }

    /// <summary>The latest reorgs, oldest first, at most 16.</summary>
    [Id(16)] public Reorg[] Reorganisations { get; init; } = [];

    /// <summary>
    /// Latest block that the trusted source derived from L1, if it reports one. With interop, <see cref="Safe"/> stays below this
    /// block until the other chains catch up.
    /// </summary>
    [Id(17)] public BlockId? LocalSafe { get; init; }

    /// <summary>
    /// Describes the clock skew of a silo that rejects new blocks because of their timestamps; null if there is none.
    /// </summary>
    [Id(18)] public string? ClockProblem { get; init; }

    /// <summary>Status of each trusted source.</summary>
    [Id(19)] public SourceReport[] Sources { get; init; } = [];

    /// <summary>
    /// Human-readable description of a divergence among the trusted sources or from the sequencer, and its consequences; null if
    /// they agree.
    /// </summary>
    [Id(20)] public string? Dispute { get; init; }

    /// <summary>True if no stored block is known to be on the correct branch, in which case nodes receive no blocks.</summary>
    [Id(21)] public bool IsUnsure { get; init; }

    /// <summary>Describes the rejected block below which the finalized head is held; null if there is none.</summary>
    [Id(22)] public string? FinalityHold { get; init; }

    /// <summary>Address in hex that signs the blocks of several peers in place of the known signer; or null.</summary>
    [Id(23)] public string? UnknownSigner { get; init; }

    /// <summary>Describes why the built-in signer is no longer trusted; null unless it is suspended.</summary>
    [Id(110)] public string? SignerSuspension { get; init; }

    /// <summary>The lowest known blocks of the branches that no client may be sent. Null before the first pass.</summary>
    [Id(24)] public BlockId[]? Excluded { get; init; }

    /// <summary>
    /// The exclusions that were persisted with <see cref="Unsafe"/>. Set only while the first reconcile pass fails, for example
    /// on a full disk.
    /// </summary>
    [Id(83)] public BlockId[]? PersistedExclusions { get; init; }

    /// <summary>True if the safe head is held above the sources' reports, as during their restart.</summary>
    [Id(84)] public bool IsSafeHeld { get; init; }

    /// <summary>How far the sources have derived, for the hold of a client's safe head; null if unknown.</summary>
    [Id(95)] public SourceProgress[]? SourceProgress { get; init; }

    /// <summary>True if the store had <see cref="Safe"/> and <see cref="Finalized"/> with their ranks in the last 3 s.</summary>
    [Id(85)] public bool AreRanksConfirmed { get; init; }

    /// <summary>True while fork choice cannot store its result, so the heads may be outdated.</summary>
    [Id(86)] public bool HasStoreFailure { get; init; }

    /// <summary>Describes the condition for which the finalized head waits, and what ends the wait; or null.</summary>
    [Id(25)] public string? FinalityWait { get; init; }

    /// <summary>True if the finalized head may need the next batch to advance.</summary>
    [Id(50)] public bool IsAwaitingBatch { get; init; }

    /// <summary>True if <see cref="ClaimedFinalized"/> waits for L1 to finalize the next batch.</summary>
    [Id(53)] public bool IsAwaitingConfirmation { get; init; }

    /// <summary>Lowest height that retention must keep for the finality proof; null if none.</summary>
    [Id(51)] public ulong? ProofFrom { get; init; }

    /// <summary>Number of blocks below <see cref="From"/> that are being backfilled for that proof.</summary>
    [Id(52)] public ulong ProofMissing { get; init; }

    /// <summary>States that finality waits for the next batch, or has a weak proof or none. Otherwise null.</summary>
    [Id(26)] public string? FinalityNotice { get; init; }

    /// <summary>The sources' safe block, which may not be linked to the head yet; null unless a proof is required.</summary>
    [Id(27)] public BlockId? ClaimedSafe { get; init; }

    /// <summary>The sources' finalized block, which may be non-canonical; null unless a proof is required.</summary>
    [Id(28)] public BlockId? ClaimedFinalized { get; init; }
}
