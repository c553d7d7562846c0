using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>The trusted blocks from which the unsafe head is selected.</summary>
/// <param name="safe">The head must descend from this block.</param>
/// <param name="rejected">The head must descend from none of these.</param>
/// <param name="requiresAncestryCheck">True if a candidate is skipped until its ancestry is known.</param>
/// <param name="from">The first stored height. No links lead to a safe block below it.</param>
internal sealed class HeadCandidates(
    AncestryIndex ancestry, BlockId? safe, IReadOnlyList<BlockId> rejected, bool requiresAncestryCheck, ulong from)
{
    private readonly List<BlockId> _blocks = [];

    /// <summary>Adds a candidate. At equal height, the earlier one wins.</summary>
    public void Add(BlockId? block)
    {
        if (block is { } b && !_blocks.Contains(b)) _blocks.Add(b);
    }

    /// <summary>
    /// Selects the highest eligible candidate. One on a rejected branch is replaced by the rejected block's parent.
    /// </summary>
    /// <param name="canonicalHead">
    /// The top of the canonical chain. At equal height it loses only to the parent of a rejected block, because only a client at
    /// that parent can show that the block is valid.
    /// </param>
    public (BlockId? Head, List<BlockId> Unresolved) Choose(BlockId? canonicalHead)
    {
        List<BlockId> unresolved = [];
        List<BlockId> parents = [];
        if (canonicalHead is { } current)
        {
            _blocks.Remove(current);
            _blocks.Insert(0, current);
        }

        while (_blocks.Count > 0)
        {
            BlockId block = _blocks.MaxBy(b => (b.Number, parents.Contains(b)));   // on a tie, the first in the list
            _blocks.Remove(block);
            if (block.Number < safe?.Number) break;
            Ancestry toSafe = safe is null ? Ancestry.SameBranch : ancestry.Relate(block, safe);
            bool isRejected = false;
            bool isUnknown = toSafe == Ancestry.Unknown && safe is { } s && s.Number + 1 >= from;
            foreach (BlockId root in rejected.Where(w => w.Number <= block.Number))
            {
                Ancestry toRoot = ancestry.Relate(block, root);
                isUnknown |= toRoot == Ancestry.Unknown;
                if (toRoot != Ancestry.SameBranch) continue;
                isRejected = true;
                BlockId below = ancestry.AncestorAt(root, root.Number - Math.Min(1, root.Number));
                if (below == root) continue;
                parents.Add(below);
                Add(below);
            }

            if (toSafe == Ancestry.Diverged || isRejected) continue;
            if (!requiresAncestryCheck || !isUnknown) return (block, unresolved);
            unresolved.Add(block);
        }

        if (safe is not null || unresolved.Count == 0) return (safe, unresolved);
        BlockId best = unresolved[0];
        unresolved.RemoveAt(0);
        return (best, unresolved);
    }
}
