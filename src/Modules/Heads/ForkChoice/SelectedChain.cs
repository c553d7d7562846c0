using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.SourceReports;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The chain of the selected unsafe head, as far as parent hashes link it.</summary>
/// <remarks>
/// Without gossip, the head is a source's tip that is still being fetched. With slow peers it is never linked before the next one
/// replaces it, so the last head that was stored stands in for it.
/// </remarks>
/// <param name="signed">The signed tip, if the sequencer is signing this chain.</param>
internal sealed class SelectedChain(ForkChoiceContext context, BlockId head, BlockId? signed)
{
    private readonly AncestryIndex _ancestry = context.Ancestry;

    private readonly BlockId? _standIn =
        signed is null && context.Ancestry.Relate(head, context.StoredHead) == Ancestry.Unknown ? context.StoredHead : null;

    public BlockId Head => head;

    /// <summary>True if the sequencer is signing this chain.</summary>
    public bool IsSigned => signed is not null;

    /// <summary>True if the sequencer is signing a descendant of a block.</summary>
    public bool IsSignedAbove(BlockId? block) => _ancestry.Descends(signed, block);

    /// <summary>Returns the highest block of this chain that is known to descend from a block; null if none is.</summary>
    public BlockId? FindLinkedTip(BlockId? block)
    {
        if (block == context.Chain.Genesis || _ancestry.Descends(head, block)) return head;
        return _ancestry.Descends(_standIn, block) ? _standIn : null;
    }

    /// <summary>True if a block is known to be on another branch.</summary>
    public bool Excludes(BlockId? block) => _ancestry.Relate(head, block) switch
    {
        Ancestry.Unknown => _ancestry.Diverge(_standIn, block),
        var relation => relation == Ancestry.Diverged,
    };

    /// <summary>
    /// Returns the common ancestor of a block and this chain. While this chain is not stored that far down, returns the block's
    /// highest ancestor that can still be the common one. Null if that is unknown, or below the finalized head.
    /// </summary>
    public BlockId? FindForkPointBound(BlockId block)
    {
        bool usesStandIn = _ancestry.Relate(head, block) == Ancestry.Unknown && _ancestry.Diverge(_standIn, block);
        BlockId tip = usesStandIn ? _standIn!.Value : head;
        if (_ancestry.FindCommonAncestor(block, tip, context.FinalizedHeight) is { } common) return common;
        BlockId lowest = _ancestry.AncestorAt(tip, context.FinalizedHeight);
        if (lowest.Number <= context.FinalizedHeight || !_ancestry.Diverge(block, lowest)) return null;
        BlockId bound = _ancestry.AncestorAt(block, lowest.Number - 1);
        return bound.Number < lowest.Number ? bound : null;
    }

    /// <summary>True if parent hashes link a block to this chain.</summary>
    public bool Contains(BlockId? block) => FindLinkedTip(block) is not null;

    /// <summary>
    /// True if a reported block is on this chain. Without a proof, a source is trusted that its heads are on one branch. A real
    /// op-node in execution-layer sync mode breaks that assumption.
    /// </summary>
    public bool Contains(BlockId? block, SourceHeads report)
    {
        if (Contains(block)) return true;
        if (context.NeedsProof || block is null || block.Value.Number > head.Number || Excludes(block)) return false;
        return Contains(report.Tip) || (context.Sources.All.Count == 1 && !Excludes(report.Tip));
    }
}
