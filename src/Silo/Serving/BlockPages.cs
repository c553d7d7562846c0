using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>Blocks of consecutive heights, ascending.</summary>
internal sealed class BlockPages(ServedChain chain, PayloadsRequest request, BulkOptions limits)
    : ResponsePages(Math.Min(request.BytesMax, limits.BytesMax))
{
    private readonly int _count = Math.Min(request.Count, limits.BlocksMax);

    /// <summary>A client allows twice the size that it expects. Reserving all of that would exhaust its share.</summary>
    private readonly long _pageBytes = Math.Clamp(request.BytesMax / 2, limits.PageBytes, limits.LargePageBytes);
    private int _sent;

    public override int TokensWanted => Math.Min(limits.PageBlocks, _count - _sent);

    public override BulkEnd LastEnd => _count == request.Count ? BulkEnd.Complete : BulkEnd.Capped;

    public override long SizeExpected => Math.Clamp(BytesLeft, 1, _pageBytes);

    public override async ValueTask<ResponsePage> ReadAsync(
        int tokens, BlockBufferScope buffers, CancellationToken cancellationToken)
    {
        ulong next = request.First + (ulong)_sent;
        IReadOnlyList<StoredBlock> blocks = await chain.Store.ReadAsync(
            new BlockRange(next, next + (ulong)tokens - 1), TrustRank.Signed, tokens, SizeExpected, buffers,
            cancellationToken).ConfigureAwait(false);
        if (blocks.Count == 0) return ResponsePage.Nothing(BulkEnd.NotFound);
        if (_sent > 0 && blocks[0].Wire.Length > BytesLeft) return ResponsePage.Nothing(BulkEnd.Capped);
        _sent += blocks.Count;
        ResponsePage page = PageOf(blocks);
        BytesLeft -= page.Size;
        return page;
    }

    /// <summary>The page of some blocks. They go straight into the stream, without a second copy.</summary>
    public static ResponsePage PageOf(IReadOnlyList<StoredBlock> blocks)
    {
        List<ReadOnlyMemory<byte>> parts = new(2 * blocks.Count);
        foreach (StoredBlock block in blocks)
        {
            byte[] head = new byte[PayloadItem.HeadSize + PayloadItem.SignatureSize];
            int length = PayloadItem.WriteHead(head, block.Number, block.Signature, block.Wire.Length);
            parts.Add(head.AsMemory(0, length));
            parts.Add(block.Wire);
        }

        return new ResponsePage(parts, blocks.Sum(static b => (long)b.Wire.Length), blocks.Count, blocks.Count, null);
    }
}

/// <summary>A block requested by hash and its ancestors, on any branch.</summary>
internal sealed class AncestorPages(ServedChain chain, AncestorsRequest request, BulkOptions limits)
    : ResponsePages(Math.Min(request.BytesMax, limits.BytesMax))
{
    private Hash32 _next = request.Hash;
    private int _sent;

    public override int TokensWanted => Math.Min(1, request.Count - _sent);

    public override long SizeExpected => Math.Clamp(BytesLeft, 1, limits.PageBytes);

    public override async ValueTask<ResponsePage> ReadAsync(
        int tokens, BlockBufferScope buffers, CancellationToken cancellationToken)
    {
        StoredBlock? block = await chain.Store.GetAsync(_next, cancellationToken).ConfigureAwait(false);
        if (block is null || await IsRefusedAsync(block, cancellationToken).ConfigureAwait(false))
            return ResponsePage.Nothing(BulkEnd.NotFound);
        if (_sent > 0 && block.Wire.Length > BytesLeft) return ResponsePage.Nothing(BulkEnd.Capped);
        _sent++;
        _next = block.ParentHash;
        BytesLeft -= block.Wire.Length;
        return BlockPages.PageOf([block]);
    }

    /// <summary>
    /// True if the block must not be served: it is marked as rejected, or it is non-canonical while a signature alone is not
    /// sufficient.
    /// </summary>
    private async ValueTask<bool> IsRefusedAsync(StoredBlock block, CancellationToken cancellationToken) =>
        await chain.Store.GetCanonicalAsync(block.Number, cancellationToken).ConfigureAwait(false) is { } entry
            && (entry.Hash == block.Hash && entry.Rank != TrustRank.Doubted ? entry.Rank == TrustRank.None : chain.IsOnlyLinked);
}
