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
        BlockRange above = new(block.Number + 1, descendant.Number);
        return await store.GetRunsAsync(above, TrustRank.Caller, cancellationToken) is [var run]
            && run == new BlockRun(above, descendant.Hash, block.Hash);
    }
}
