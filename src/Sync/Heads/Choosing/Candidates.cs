using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads.Choosing;

/// <summary>Blocks that somebody vouches for, one of which is the head.</summary>
/// <param name="safe">The head hangs on this block.</param>
/// <param name="wrong">It hangs on none of these.</param>
/// <param name="isCareful">True if a block has to wait until it is known where it belongs.</param>
internal sealed class Candidates(Ancestry tree, BlockId? safe, IReadOnlyList<BlockId> wrong, bool isCareful)
{
    private readonly List<BlockId> _blocks = [];

    /// <summary>Adds a block. Of two of one height the earlier one is better.</summary>
    public void Add(BlockId? block)
    {
        if (block is { } b && !_blocks.Contains(b)) _blocks.Add(b);
    }

    /// <summary>Takes the highest that fits. If one hangs on a wrong block, what lies below that comes into question.</summary>
    /// <param name="stands">The top of what readers have. Of one height it is the best, but for the parent of a wrong block:
    /// only a client that stands there can show that the block is right.</param>
    public (BlockId? Head, List<BlockId> Unsure) Choose(BlockId? stands)
    {
        List<BlockId> unsure = [], parents = [];
        if (stands is { } read)
        {
            _blocks.Remove(read);
            _blocks.Insert(0, read);
        }

        while (_blocks.Count > 0)
        {
            BlockId block = _blocks.MaxBy(b => (b.Number, parents.Contains(b)));   // the first of those
            _blocks.Remove(block);
            if (block.Number < safe?.Number) break;
            bool? hangs = safe is { } s ? tree.AreKin(block, s) : true;
            bool isWrong = false, isUnknown = hangs is null;
            foreach (BlockId root in wrong.Where(w => w.Number <= block.Number))
            {
                bool? isOn = tree.AreKin(block, root);
                isUnknown |= isOn is null;
                if (isOn != true) continue;
                isWrong = true;
                BlockId below = tree.Down(root, root.Number - Math.Min(1, root.Number));
                if (below == root) continue;
                parents.Add(below);
                Add(below);
            }

            if (hangs == false || isWrong) continue;
            if (!isCareful || !isUnknown) return (block, unsure);
            unsure.Add(block);
        }

        if (safe is not null || unsure.Count == 0) return (safe, unsure);
        BlockId best = unsure[0];
        unsure.RemoveAt(0);
        return (best, unsure);
    }
}
