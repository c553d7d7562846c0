using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Grains;

/// <summary>Ancestry queries that a block store can answer with one read.</summary>
internal static class StoredLinks
{
    /// <summary>Returns true if a block is the given descendant, or stored blocks link the two.</summary>
    public static async Task<bool> LinksAsync(
        this IBlockStore store, BlockId block, BlockId descendant, CancellationToken cancellationToken = default)
    {
        if (block.Number >= descendant.Number) return block == descendant;
        return await store.FindAncestorAsync(descendant, block.Number, cancellationToken) == block;
    }

    /// <summary>Returns a block's ancestor at a lower height, or null unless canonical blocks link the two.</summary>
    public static async Task<BlockId?> FindAncestorAsync(
        this IBlockStore store, BlockId descendant, ulong number, CancellationToken cancellationToken = default)
    {
        if (number >= descendant.Number) return null;
        BlockRange above = new(number + 1, descendant.Number);
        if (await store.GetRunsAsync(above, TrustRank.Caller, cancellationToken) is not [var run]) return null;
        return run.Range == above && run.LastHash == descendant.Hash ? new BlockId(number, run.FirstParentHash) : null;
    }
}
