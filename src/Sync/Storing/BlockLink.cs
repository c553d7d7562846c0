using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>A block and the hash of its parent, without its payload.</summary>
public readonly record struct BlockLink(BlockId Id, Hash32 ParentHash)
{
    /// <summary>Returns the blocks that form a chain from the given height, up to the first gap or broken link.</summary>
    /// <param name="blocks">In ascending order.</param>
    public static List<BlockLink> TakeLinked(List<BlockLink> blocks, ulong first)
    {
        int count = 0;
        while (count < blocks.Count && blocks[count].Id.Number == first + (ulong)count
            && (count == 0 || blocks[count].ParentHash == blocks[count - 1].Id.Hash))
        {
            count++;
        }

        return count == blocks.Count ? blocks : blocks[..count];
    }

    /// <summary>Returns the hashes of a block's ancestors, from its parent downward, as far as the links reach.</summary>
    /// <param name="blocks">Of any branches, in any order.</param>
    public static List<Hash32> TraceAncestors(List<BlockLink> blocks, BlockId block)
    {
        Dictionary<BlockId, Hash32> parents = [];
        foreach (BlockLink link in blocks) parents[link.Id] = link.ParentHash;
        List<Hash32> ancestors = [];
        while (block.Number > 0 && parents.TryGetValue(block, out Hash32 parent))
        {
            ancestors.Add(parent);
            block = new BlockId(block.Number - 1, parent);
        }

        return ancestors;
    }
}
