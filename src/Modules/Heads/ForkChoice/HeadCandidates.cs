using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>Checks candidates for the unsafe head against the finalized head and the rejected blocks.</summary>
internal sealed class HeadCandidates(ForkChoiceContext context, IReadOnlyList<BlockId> rejected)
{
    private readonly AncestryIndex _ancestry = context.Ancestry;

    /// <summary>True if a block can be the head as it is.</summary>
    public bool IsEligible(BlockId block) => Trim(block) == block && FitsFinalized(block) && !IsUnresolved(block);

    /// <summary>
    /// Selects the highest eligible candidate. A rejected branch ends at the rejected block's parent. At equal height that parent
    /// wins, because only a client there can show that the block is valid; otherwise the earlier candidate wins.
    /// </summary>
    /// <returns>The block, and the higher candidates whose ancestry is unknown.</returns>
    public (BlockId? Head, List<BlockId> Unresolved) Choose(IEnumerable<BlockId> candidates)
    {
        List<BlockId> unresolved = [];
        IEnumerable<BlockId> ranked =
            from candidate in candidates
            let block = Trim(candidate)
            where block is not null
            orderby block.Value.Number descending, block == candidate
            select block.Value;
        foreach (BlockId block in ranked.Distinct().Where(FitsFinalized))
        {
            if (!IsUnresolved(block)) return (block, unresolved);
            unresolved.Add(block);
        }

        return (null, unresolved);
    }

    /// <summary>Returns the highest ancestor that descends from no rejected block; null if it is not known.</summary>
    private BlockId? Trim(BlockId block)
    {
        foreach (BlockId root in rejected)
        {
            if (!_ancestry.Descends(block, root)) continue;
            block = _ancestry.AncestorAt(root, root.Number - Math.Min(1, root.Number));
            if (block == root) return null;
        }

        return block;
    }

    private bool FitsFinalized(BlockId block) =>
        block.Number >= context.FinalizedHeight && !_ancestry.Diverge(block, context.Finalized);

    /// <summary>No links lead to a rejected block below the followed heights.</summary>
    private bool IsUnresolved(BlockId block) => rejected.Any(
        root => root.Number <= block.Number && root.Number + 1 >= context.From
            && _ancestry.Relate(block, root) == Ancestry.Unknown);
}
