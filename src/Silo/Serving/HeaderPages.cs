using System.Buffers.Binary;
using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Silo.Chains;
using OpSync.Sync.Fetching;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>Headers in descending order, read from the store or derived from their blocks.</summary>
/// <remarks>
/// One token covers <see cref="BulkOptions.HeadersPerBlock"/> headers, or as many as can be derived from reading
/// <see cref="BulkOptions.HeaderBytesPerBlock"/>.
/// </remarks>
internal sealed class HeaderPages(ServedChain chain, HeadersRequest request, BulkOptions limits)
    : ResponsePages(request.BytesMax - (1 + LengthSize + BulkProtocols.EndSize))
{
    private const int LengthSize = 2;
    private const int StoredMax = 64;

    private readonly int _count = (int)Math.Min(
        (ulong)Math.Min(request.Count, limits.HeadersMax), request.Number - chain.Spec.Genesis.Number + 1);

    private IReadOnlyList<StoredHeader>? _stored;   // empty once the store had none
    private int _at;
    private Hash32? _expected = request.Hash;
    private int _sent;

    public override int TokensWanted => Math.Min(1, _count - _sent);

    public override bool Waits => false;

    public override BulkEnd LastEnd => _count == request.Count ? BulkEnd.Complete : BulkEnd.Capped;

    public override int EndMark => LengthSize;

    public override long SizeExpected =>
        Math.Min(limits.HeadersPerBlock, _count - _sent) * (long)(LengthSize + BlockHeaderView.SizeMax);

    public override async ValueTask<ResponsePage> ReadAsync(
        int tokens, BlockBufferScope buffers, CancellationToken cancellationToken)
    {
        Memory<byte> page = buffers.Take((int)SizeExpected);
        int last = Math.Min(_count, _sent + limits.HeadersPerBlock);
        int written = 0;
        BulkEnd? end = null;
        for (long read = 0; _sent < last && read < limits.HeaderBytesPerBlock && end is null;)
        {
            Memory<byte> target = page[(written + LengthSize)..];
            (Hash32 hash, Hash32 parent, int length, int bytesRead) next;
            try
            {
                next = await ReadNextAsync(target, cancellationToken).ConfigureAwait(false);
            }
            catch (IOException) when (written > 0)
            {
                end = BulkEnd.Failed;   // the headers read so far are valid
                break;
            }

            (Hash32 hash, Hash32 parent, int length, int bytesRead) = next;
            read += bytesRead;
            if (bytesRead == 0 || (_expected is { } expected && expected != hash)) end = BulkEnd.NotFound;
            else if (length == 0) end = BulkEnd.Failed;
            else if (_sent > 0 && LengthSize + length > BytesLeft) end = BulkEnd.Capped;
            if (end is not null) break;
            BinaryPrimitives.WriteUInt16LittleEndian(page.Span[written..], (ushort)length);
            written += LengthSize + length;
            BytesLeft -= LengthSize + length;
            _expected = parent;
            _sent++;
        }

        return new ResponsePage(written == 0 ? [] : [page[..written]], 0, 1, 0, end);
    }

    /// <summary>Writes the next header.</summary>
    /// <returns>The block, its parent, the bytes written, and those that were read for it; 0 if the height is absent.</returns>
    private async ValueTask<(Hash32 Hash, Hash32 Parent, int Length, int BytesRead)> ReadNextAsync(
        Memory<byte> target, CancellationToken cancellationToken)
    {
        ulong number = request.Number - (ulong)_sent;
        if (_stored is null || (_at > 0 && _at == _stored.Count))
        {
            _stored = await chain.Store.ReadHeadersAsync(
                number, TrustRank.Signed, Math.Min(_count - _sent, StoredMax), cancellationToken).ConfigureAwait(false);
            _at = 0;
        }

        if (_at < _stored.Count)
        {
            StoredHeader header = _stored[_at++];
            header.Rlp.CopyTo(target);
            return (header.Id.Hash, header.ParentHash, header.Rlp.Length, header.Rlp.Length);
        }

        StoredBlock? block = await chain.Store.GetAsync(number, TrustRank.Signed, cancellationToken).ConfigureAwait(false);
        if (block is null) return default;
        int length = HeaderExtractor.Extract(chain.Spec, block.Wire.Span, block.Id, target.Span);
        return (block.Hash, block.ParentHash, length, block.Wire.Length);
    }
}
