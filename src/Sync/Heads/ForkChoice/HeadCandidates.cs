using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>Blocks that somebody vouches for, one of which is the head.</summary>
/// <param name="safe">The head hangs on this block.</param>
/// <param name="rejected">It hangs on none of these.</param>
/// <param name="requiresAncestryCheck">True if a block has to wait until it is known where it belongs.</param>
internal sealed class HeadCandidates(
    AncestryIndex ancestry, BlockId? safe, IReadOnlyList<BlockId> rejected, bool requiresAncestryCheck)
{
    private readonly List<BlockId> _blocks = [];

    /// <summary>Adds a block. Of two of one height the earlier one is better.</summary>
    public void Add(BlockId? block)
    {
        if (block is { } b && !_blocks.Contains(b)) _blocks.Add(b);
    }

    /// <summary>Takes the highest that fits. If one hangs on a wrong block, what lies below that comes into question.</summary>
    /// <param name="canonicalHead">
    /// The top of what readers have. Of one height it is the best, but for the parent of a wrong block:
    /// only a client that stands there can show that the block is right.
    /// </param>
    public (BlockId? Head, List<BlockId> Unsure) Choose(BlockId? canonicalHead)
    {
        List<BlockId> unresolved = [], parents = [];
        if (canonicalHead is { } current)
        {
            _blocks.Remove(current);
            _blocks.Insert(0, current);
        }

        while (_blocks.Count > 0)
        {
            BlockId block = _blocks.MaxBy(b => (b.Number, parents.Contains(b)));   // the first of those
            _blocks.Remove(block);
            if (block.Number < safe?.Number) break;
            bool? descendsFromSafe = safe is { } s ? ancestry.AreOnSameBranch(block, s) : true;
            bool isRejected = false, isUnknown = descendsFromSafe is null;
            foreach (BlockId root in rejected.Where(w => w.Number <= block.Number))
            {
                bool? isOn = ancestry.AreOnSameBranch(block, root);
                isUnknown |= isOn is null;
                if (isOn != true) continue;
                isRejected = true;
                BlockId below = ancestry.AncestorAt(root, root.Number - Math.Min(1, root.Number));
                if (below == root) continue;
                parents.Add(below);
                Add(below);
            }

            if (descendsFromSafe == false || isRejected) continue;
            if (!requiresAncestryCheck || !isUnknown) return (block, unresolved);
            unresolved.Add(block);
        }

        if (safe is not null || unresolved.Count == 0) return (safe, unresolved);
        BlockId best = unresolved[0];
        unresolved.RemoveAt(0);
        return (best, unresolved);
    }
}
