using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.SourceReports;

/// <summary>One response of a trusted source. A head that it does not know is null.</summary>
/// <param name="L1">Its L1 height; 0 if not reported.</param>
internal sealed record SourceHeads(L2BlockRef? Unsafe, L2BlockRef? Safe, L2BlockRef? Finalized, ulong L1 = 0)
{
    /// <summary>A real node's L1 head is at most a few L1 blocks older than any of its L2 blocks.</summary>
    private const ulong L1HeadAgeSeconds = 60;

    /// <summary>True if the source is or follows an op-supernode.</summary>
    public bool IsSupernode { get; init; }

    /// <summary>Its latest block derived from L1, or null. With interop, the safe head also waits for other chains.</summary>
    public BlockId? LocalSafe { get; init; }

    /// <summary>The Unix time from which its hardfork schedule differs from ours; null if it does not.</summary>
    public ulong? TrustedBefore { get; init; }

    /// <summary>Unix time of its latest L1 block; 0 if not reported.</summary>
    public ulong L1Time { get; init; }

    /// <summary>Unix time of the L1 block up to which it has derived; 0 if not reported.</summary>
    public ulong L1DerivedTime { get; init; }

    /// <summary>Height of its pending safe head, which advances within a span batch; 0 if not reported.</summary>
    public ulong PendingSafe { get; init; }

    /// <summary>Height of its finalized L1 block; 0 if not reported.</summary>
    public ulong L1Finalized { get; init; }

    /// <summary>Unix time of its finalized L1 block, or of ours for an execution client; 0 if unknown.</summary>
    public ulong L1FinalizedTime { get; init; }

    /// <summary>The block that it reports as finalized, if that fails the <see cref="FinalityCheck"/>; otherwise null.</summary>
    public L2BlockRef? EarlyFinalized { get; init; }

    /// <summary>
    /// True if its own derivation pipeline has reached its safe head. A light op-node copies that head from another node, and
    /// execution-layer sync sets it without derivation.
    /// </summary>
    public bool HasDerivedSafe { get; init; }

    /// <summary>Its record at the height of <see cref="SafeHeadRecord.FindL1Height"/>; null if it serves none.</summary>
    public SafeHeadRecord? Proof { get; init; }

    /// <summary>True if it may derive batches without checking their parent hash, as an older kona-node does.</summary>
    public bool SkipsParentCheck { get; init; }

    /// <summary>True if an execution client or a proxy hides which consensus client derives its blocks.</summary>
    public bool HasUnknownImplementation { get; init; }

    /// <summary>True if its dependency set has several chains, or it may have the interop that our config withdraws.</summary>
    public bool HasInterop { get; init; }

    /// <summary>
    /// True if its timestamps cannot be checked: it schedules a hardfork that OpSync does not know, or it is an execution client,
    /// which may run a development chain with irregular block times. Its chain ID is checked in either case.
    /// </summary>
    public bool HasUnknownBlockTime { get; init; }

    /// <summary>True if each head was a separate request, which a load balancer may have sent to a different node.</summary>
    public bool MayMixNodes { get; init; }

    /// <inheritdoc cref="IsWithoutL1"/>
    public bool OmitsL1 { get; init; }

    public L2BlockRef?[] Blocks => [Unsafe, Safe, Finalized];

    /// <summary>Its highest block.</summary>
    public BlockId? Tip => Unsafe is null || Unsafe.Value.Id.Number < Safe?.Id.Number ? Safe?.Id : Unsafe.Value.Id;

    /// <summary>The Unix time by the source's own blocks: its L1 head, or the latest block of an execution client.</summary>
    internal ulong Time => Math.Max(Safe?.Timestamp ?? 0, MayMixNodes ? Unsafe?.Timestamp ?? 0 : L1Time);

    /// <summary>
    /// False if <see cref="L1DerivedTime"/> may not show how far it has derived. An execution client reports none. An older
    /// kona-node reports its L1 head instead, and behind a proxy only <see cref="HasDerivedSafe"/> rules that program out.
    /// </summary>
    internal bool ReportsDerivation =>
        !MayMixNodes && !OmitsL1 && !SkipsParentCheck && (HasDerivedSafe || !HasUnknownImplementation);

    /// <summary>False if it has no view of L1. An op-node that reports zero has only not started to derive.</summary>
    internal bool HasL1Position => ReportsDerivation || (!MayMixNodes && L1Time > 0);

    /// <summary>The source's previous two finalized blocks, as far as they rose steadily to this one.</summary>
    internal (BlockId? Last, BlockId? BeforeLast) EarlierFinalized { get; init; }

    /// <summary>Its finalized block or an earlier one, if <see cref="SourceClaimTracker"/> has confirmed it; or null.</summary>
    internal BlockId? ConfirmedClaim { get; init; }

    /// <summary>True if it has read no L1 block above the finalized one, so that no L1 reorg can change its safe head.</summary>
    /// <remarks>
    /// A position before the safe block's timestamp cannot include its batch: it was rewound, or is unknown. Nor does the
    /// position explain a safe head that the source has not derived.
    /// </remarks>
    internal bool HasOnlyFinalizedBatches => !MayMixNodes && Finalized is not null
        && (HasDerivedSafe && L1DerivedTime >= Safe?.Timestamp ? L1DerivedTime : L1Time) <= L1FinalizedTime;

    /// <summary>Returns the heads of a sync status that pass the <see cref="FinalityCheck"/>.</summary>
    public static SourceHeads From(SyncStatus status, ChainSpec chain)
    {
        FinalityCheck check = FinalityCheck.Of(status, chain);
        return new(Known(status.UnsafeL2), check.Derived(Known(status.SafeL2)), check.Final(Known(status.FinalizedL2)))
        {
            LocalSafe = check.Derived(Known(status.LocalSafeL2))?.Id,
            L1 = status.HeadL1.Id.Number,
            L1Time = Math.Max(status.HeadL1.Timestamp, status.CurrentL1.Timestamp),
            L1DerivedTime = status.CurrentL1.Timestamp,
            PendingSafe = status.PendingSafeL2.Id.Number,
            L1Finalized = status.FinalizedL1.Id.Number,
            L1FinalizedTime = status.FinalizedL1.Timestamp,
            EarlyFinalized = check.Claimed is null ? null : Known(status.FinalizedL2),
            HasDerivedSafe = Known(status.PendingSafeL2)?.Id.Number >= status.SafeL2.Id.Number,
            OmitsL1 = IsWithoutL1(status),
        };

        L2BlockRef? Known(L2BlockRef block) => SyncStatus.IsKnown(block) ? block.WithTimestamp(chain) : null;
    }

    /// <summary>True if the source's program reports no L1 blocks, as <c>base-consensus follow</c>.</summary>
    /// <remarks>A starting op-node reports none either, but its status has a pending safe head, even if that is zero.</remarks>
    public static bool IsWithoutL1(SyncStatus status) =>
        status is { PendingSafeL2.L1Origin: null, HeadL1.Id.Hash.IsZero: true, CurrentL1.Id.Hash.IsZero: true };

    /// <summary>Returns the heads of an execution client that pass the <see cref="FinalityCheck"/>.</summary>
    /// <param name="l1FinalizedTime">Unix time of the finalized L1 block, or an estimate of it.</param>
    public static SourceHeads FromExecution(
        L2BlockRef latest, L2BlockRef safe, L2BlockRef finalized, ulong l1FinalizedTime, ChainSpec chain)
    {
        FinalityCheck check = FinalityCheck.Of(finalized, finalized.Timestamp <= l1FinalizedTime, chain);
        return new(latest, check.Derived(safe), check.Final(finalized))
        {
            L1FinalizedTime = l1FinalizedTime,
            EarlyFinalized = check.Claimed is null ? null : finalized,
            MayMixNodes = true,
            HasUnknownImplementation = true,
            HasUnknownBlockTime = true,
        };
    }

    /// <summary>
    /// Restores the heads that <see cref="FromExecution"/> has discounted as newer than finalized L1. A mock or a development
    /// chain finalizes within seconds, and has no L1 to wait for.
    /// </summary>
    internal SourceHeads WithoutAgeCheck() => MayMixNodes && EarlyFinalized is { } finalized
        ? this with { Safe = Safe ?? finalized, Finalized = finalized, EarlyFinalized = null }
        : this;

    /// <summary>True if its safe block is at or after a hardfork for which it has a different time.</summary>
    internal bool IsPastMismatch(ChainSpec chain) =>
        TrustedBefore is { } limit && Safe is { } safe && chain.TimestampOf(safe.Id.Number) >= limit;

    /// <summary>
    /// True if its finalized block is newer than finalized L1. Execution clients and mocks have no real L1 timestamps, so only
    /// <see cref="FinalityCheck"/> applies to them.
    /// </summary>
    internal bool IsFinalizedAheadOfL1(ChainSpec chain) => Finalized is { } final && final.Id != chain.Genesis
        && final.Timestamp > L1FinalizedTime && L1Time > chain.GenesisTime && L1Time + L1HeadAgeSeconds >= final.Timestamp;

    /// <summary>True if its safe head is the block at which execution-layer sync ended, and was not derived from L1.</summary>
    internal bool IsElSynced(ChainSpec chain) => Safe == Finalized && IsFinalizedAheadOfL1(chain);

    /// <summary>False if a timestamp shows that the blocks belong to another chain.</summary>
    internal bool FitsTimestampsOf(ChainSpec chain) => HasUnknownBlockTime
        || !Blocks.Any(b => b is { Timestamp: not 0 } block && block.Timestamp != chain.TimestampOf(block.Id.Number));
}

/// <summary>Discounts safe and finalized blocks that L1 has not confirmed.</summary>
/// <remarks>
/// After execution-layer sync, op-node reports its latest block as safe and finalized, although L1 may never include it. Only
/// a safe block above that one proves that it was derived from L1.
/// </remarks>
/// <param name="Claimed">The block that the source reports as finalized, if L1 has not finalized it; otherwise null.</param>
internal readonly record struct FinalityCheck(BlockId? Claimed)
{
    /// <summary>Checks an op-node against its own L1 heads.</summary>
    public static FinalityCheck Of(SyncStatus status, ChainSpec chain) => Of(
        status.FinalizedL2,
        status.FinalizedL1.Id.Hash != default && status.FinalizedL2.L1Origin?.Number <= status.FinalizedL1.Id.Number, chain);

    /// <param name="isOfL1">True if L1 has finalized the block's origin.</param>
    public static FinalityCheck Of(in L2BlockRef finalized, bool isOfL1, ChainSpec chain) =>
        new(isOfL1 || finalized.Id == chain.Genesis ? null : finalized.Id);

    /// <summary>Returns the source's finalized block if it passes the check.</summary>
    public L2BlockRef? Final(L2BlockRef? finalized) => Claimed is null ? finalized : null;

    /// <summary>Returns a safe block if it was derived from L1.</summary>
    public L2BlockRef? Derived(L2BlockRef? block) => Claimed is { } top && block?.Id.Number <= top.Number ? null : block;
}

/// <summary>The status of a trusted source.</summary>
internal enum SourceHealth : byte
{
    /// <summary>It responds, and its reports count.</summary>
    Healthy = 0,

    /// <summary>It does not respond.</summary>
    Unresponsive = 1,

    /// <summary>It responds, but derives nothing new while the chain advances.</summary>
    Stopped = 2,

    /// <summary>It is minutes behind another source.</summary>
    Lagging = 3,

    /// <summary>It is on a different branch than the majority, or one of the nodes behind its URL is.</summary>
    Diverged = 4,

    /// <summary>Its blocks do not fit the chain. It is excluded.</summary>
    WrongChain = 5,
}

/// <summary>A height at which trusted sources have different blocks and neither side has a majority.</summary>
/// <param name="Sides">The sources of each side.</param>
internal sealed record SourceSplit(ulong Number, IReadOnlyList<IReadOnlyList<string>> Sides);
