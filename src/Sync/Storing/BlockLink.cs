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
}
