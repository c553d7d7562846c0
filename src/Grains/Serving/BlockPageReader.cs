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
        if (blocks is not [.., var top]) return blocks;
        if (query.Descendant is { } descendant && !await store.LinksAsync(top.Id, descendant, cancellationToken)) return [];
        bool needsHeaders = query.IncludeHeaders && blocks.Sum(static b => b.Wire.Length) >= BlockPageQuery.HeaderQueryBytesMin;
        return needsHeaders ? await AddHeadersAsync(store, blocks, cancellationToken) : blocks;
    }

    /// <inheritdoc cref="IBlockReaderGrain.GetHeaders"/>
    public static async Task<CanonicalHeader[]> ReadHeadersAsync(IBlockStore store, BlockRange span)
    {
        BlockRange wanted = new(span.First, Math.Min(span.Last, span.First + CountMax - 1));
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(wanted, TrustRank.Caller, CancellationToken.None);
        if (runs is not [var run, ..] || run.Range.First > span.First) return [];
        IReadOnlyList<StoredHeader> descending =
            await store.ReadHeadersAsync(run.Range.Last, TrustRank.Caller, (int)run.Range.Count, CancellationToken.None);
        return [.. descending.Reverse().Select(static h => new CanonicalHeader(h.Id, h.Rlp))];
    }

    private static async Task<StoredBlock[]> AddHeadersAsync(
        IBlockStore store, IReadOnlyList<StoredBlock> blocks, CancellationToken cancellationToken)
    {
        StoredBlock[] result = [.. blocks];
        foreach (StoredHeader header in
            await store.ReadHeadersAsync(blocks[^1].Number, TrustRank.Caller, blocks.Count, cancellationToken))
        {
            // A reorg may have replaced the block since it was read.
            int index = (int)(header.Id.Number - blocks[0].Number);
            if (result[index].Id == header.Id) result[index] = result[index] with { Header = header.Rlp };
        }

        return result;
    }
}
