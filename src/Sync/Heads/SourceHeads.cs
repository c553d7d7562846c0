using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>What a trusted source said of its chain in one answer. Null stands for a block that it does not know.</summary>
/// <param name="At">Its block at the height that it was asked for, if it was.</param>
/// <param name="L1">Height of L1 as it sees it; 0 if it does not say.</param>
public sealed record SourceHeads(
    L2BlockRef? Unsafe, L2BlockRef? Safe, L2BlockRef? Finalized, L2BlockRef? At = null, ulong L1 = 0)
{
    /// <summary>The block that it named at a height, or null.</summary>
    public L2BlockRef? BlockAt(ulong number)
    {
        foreach (L2BlockRef? named in (ReadOnlySpan<L2BlockRef?>)[Safe, At, Finalized, Unsafe])
        {
            if (named?.Id.Number == number) return named;
        }

        return null;
    }
}

/// <summary>What a source's word on final and safe blocks is worth, beside what L1 has finalized.</summary>
/// <remarks>An op-node whose client has just fetched the chain by itself calls the newest block safe and final, though L1 may
/// never have it. Such a final block counts for nothing, and a safe one only above it: what is derived from L1 there names it as
/// an ancestor.</remarks>
/// <param name="Claimed">The block that the source calls final, if L1 has not finalized it; null if it has.</param>
public readonly record struct FinalityCheck(BlockId? Claimed)
{
    /// <summary>Without an L1 to ask, a final block has to be this old. L1 needs more than two epochs for it.</summary>
    public static readonly TimeSpan AgeMin = TimeSpan.FromMinutes(10);

    /// <summary>Checks an op-node by its own answer.</summary>
    public static FinalityCheck Of(SyncStatus status, ChainSpec chain) => Of(
        status.FinalizedL2,
        status.FinalizedL1.Id.Hash != default && status.FinalizedL2.L1Origin?.Number <= status.FinalizedL1.Id.Number, chain);

    /// <param name="isOfL1">True if L1 has finalized what the block was derived from.</param>
    public static FinalityCheck Of(in L2BlockRef finalized, bool isOfL1, ChainSpec chain) =>
        new(isOfL1 || finalized.Id == chain.Genesis ? null : finalized.Id);

    /// <summary>The source's final block, if it is one.</summary>
    public L2BlockRef? Final(L2BlockRef? finalized) => Claimed is null ? finalized : null;

    /// <summary>A block that the source calls derived from L1, if it is.</summary>
    public L2BlockRef? Derived(L2BlockRef? block) => Claimed is { } top && block?.Id.Number <= top.Number ? null : block;
}

/// <summary>How a trusted source stands towards the others and the chain.</summary>
public enum SourceHealth : byte
{
    /// <summary>It answers, and its word counts.</summary>
    Healthy = 0,

    /// <summary>The endpoint does not respond.</summary>
    Unresponsive = 1,

    /// <summary>It answers, and says the same all the time while the chain goes on.</summary>
    Stopped = 2,

    /// <summary>It is far behind the others.</summary>
    Lagging = 3,

    /// <summary>It is on another branch than most.</summary>
    Diverged = 4,
}

/// <summary>What the trusted sources say together. Null stands for nothing new.</summary>
/// <param name="At">A block of their chain above the safe one, if one of them was asked for it.</param>
/// <param name="Split">Where they disagree and nobody decides between them; null if they agree.</param>
public readonly record struct QuorumHeads(
    L2BlockRef? Unsafe, L2BlockRef? Safe, L2BlockRef? Finalized, L2BlockRef? At = null, SourceSplit? Split = null)
{
    /// <summary>True if there is nothing new.</summary>
    public bool IsEmpty => (Unsafe, Safe, Finalized) is (null, null, null);
}

/// <summary>A height at which trusted sources have different blocks, and nobody decides between them.</summary>
/// <param name="Sides">The sources of each side.</param>
public sealed record SourceSplit(ulong Number, IReadOnlyList<IReadOnlyList<string>> Sides);
