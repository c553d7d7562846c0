using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>One response of a trusted source. A head that it does not know is null.</summary>
/// <param name="At">Its block at the requested height, if one was requested.</param>
/// <param name="L1">Its L1 height; 0 if not reported.</param>
public sealed record SourceHeads(
    L2BlockRef? Unsafe, L2BlockRef? Safe, L2BlockRef? Finalized, L2BlockRef? At = null, ulong L1 = 0)
{
    /// <summary>True if the source is or follows an op-supernode.</summary>
    public bool IsSupernode { get; init; }

    /// <summary>The Unix time from which its hardfork schedule differs from ours; null if it does not.</summary>
    public ulong? TrustedBefore { get; init; }

    /// <summary>
    /// True if its latest rollup config has all our hardfork times; false also if none was read. <see cref="TrustedBefore"/>
    /// outlasts an upgrade by minutes, because an outdated node may remain behind the URL.
    /// </summary>
    public bool HasOurHardforkTimes { get; init; }

    /// <summary>
    /// True if its timestamps cannot be checked: it schedules a hardfork that OpSync does not know, or it is an execution client,
    /// which may run a development chain with irregular block times. Its chain ID is checked in either case.
    /// </summary>
    public bool HasUnknownBlockTime { get; init; }

    /// <summary>True if each head was a separate request, which a load balancer may have sent to a different node.</summary>
    public bool MayMixNodes { get; init; }

    public L2BlockRef?[] Blocks => [Unsafe, Safe, Finalized, At];
}

/// <summary>Discounts safe and finalized blocks that L1 has not confirmed.</summary>
/// <remarks>
/// After execution-layer sync, op-node reports its latest block as safe and finalized, although L1 may never include it. Only
/// a safe block above that one proves that it was derived from L1.
/// </remarks>
/// <param name="Claimed">The block that the source reports as finalized, if L1 has not finalized it; otherwise null.</param>
public readonly record struct FinalityCheck(BlockId? Claimed)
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
public enum SourceHealth : byte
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

    /// <summary>Its hardfork times were corrected, but it is not known to have left the branch that it derived before.</summary>
    Suspect = 6,
}

/// <summary>The result of the sources' vote. A head without a majority is null.</summary>
/// <param name="At">A block of their chain at the requested height.</param>
public readonly record struct QuorumHeads(L2BlockRef? Unsafe, L2BlockRef? Safe, L2BlockRef? Finalized, L2BlockRef? At = null)
{
    /// <summary>The unsafe head of a report that supports the safe and finalized blocks, and so descends from them.</summary>
    public BlockId? Witness { get; init; }

    /// <summary>True if an op-supernode supports the safe block.</summary>
    public bool IsSupernode { get; init; }

    public bool IsEmpty => (Unsafe, Safe, Finalized) is (null, null, null);
}

/// <summary>A height at which trusted sources have different blocks and neither side has a majority.</summary>
/// <param name="Sides">The sources of each side.</param>
public sealed record SourceSplit(ulong Number, IReadOnlyList<IReadOnlyList<string>> Sides);
