using OpSync.Contracts.Serving;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Serving;

/// <summary>Applies a query's limits, rank and link check. The reader grain and the gateways both read through it.</summary>
internal static class BlockPageReader
{
    private const int CountMax = 1_024;
    private const int BytesMax = 4 << 20;

    /// <summary>Returns the blocks of one page.</summary>
    /// <param name="buffers">Provides the memory of the payloads; null to allocate it.</param>
    public static async Task<IReadOnlyList<StoredBlock>> ReadAsync(
        IBlockStore store, BlockPageQuery query, BlockBufferScope? buffers, CancellationToken cancellationToken)
    {
        if (query.First > query.Last) return [];
        IReadOnlyList<StoredBlock> blocks = await store.ReadAsync(
            new BlockRange(query.First, query.Last), query.IncludeCallers ? TrustRank.Caller : TrustRank.Signed,
            Math.Clamp(query.CountMax, 1, CountMax), Math.Clamp(query.BytesMax, 1, BytesMax), buffers, cancellationToken);
        if (query.Descendant is not { } descendant || blocks is not [.., var top]) return blocks;
        return await store.LinksAsync(top.Id, descendant, cancellationToken) ? blocks : [];
    }
}
