using System.Buffers;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Eth;

/// <summary>Accumulates the headers or bodies of a response in wire format. Not thread-safe.</summary>
/// <remarks>The prefix depends on the size of the items, so space is reserved for it and filled last.</remarks>
/// <param name="sizeSoft">Soft limit in bytes; the item that exceeds it is the last.</param>
public sealed class EthResponseBuilder(int countMax, int sizeSoft = EthProtocol.MessageSizeMax) : IDisposable
{
    private const int HeadSize = (2 * RlpWriter.HeaderSizeMax) + 1 + sizeof(ulong);
    private const int BufferSizeMin = 16_384;

    private readonly int _countMax = Math.Min(countMax, EthProtocol.ItemsMax);
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(BufferSizeMin);
    private int _end = HeadSize;
    private int _firstSize;

    public int Count { get; private set; }

    public bool IsFull => Count >= _countMax || _end - HeadSize >= sizeSoft;

    internal ReadOnlySpan<byte> First => _buffer.AsSpan(HeadSize, _firstSize);

    /// <summary>Adds an item. Returns false if the response is full or the item would exceed the message size limit.</summary>
    public bool TryAdd(ReadOnlySpan<byte> item)
    {
        if (!TryAdd(item.Length, out Span<byte> target)) return false;
        item.CopyTo(target);
        return true;
    }

    /// <summary>Adds the next item, which the caller writes.</summary>
    /// <param name="target">Where all of it has to be written at once.</param>
    public bool TryAdd(int length, out Span<byte> target)
    {
        target = default;
        if (IsFull || length > EthProtocol.MessageSizeMax - _end) return false;
        if (length > _buffer.Length - _end)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(2 * _buffer.Length, _end + length));
            _buffer.AsSpan(0, _end).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }

        target = _buffer.AsSpan(_end, length);
        _end += length;
        if (Count++ == 0) _firstSize = length;
        return true;
    }

    /// <summary>The message: the request's number and the list of items.</summary>
    /// <returns>A view that is valid until more is added, or this is disposed of.</returns>
    internal ReadOnlyMemory<byte> Finish(ulong requestId)
    {
        int size = _end - HeadSize;
        Span<byte> head = stackalloc byte[HeadSize];
        RlpWriter writer = new(head);
        writer.WriteListHeader(RlpWriter.UInt64Size(requestId) + RlpWriter.HeaderSize(size) + size);
        writer.WriteUInt64(requestId);
        writer.WriteListHeader(size);
        int start = HeadSize - writer.Written;
        head[..writer.Written].CopyTo(_buffer.AsSpan(start));
        return _buffer.AsMemory(start, _end - start);
    }

    public void Dispose()
    {
        if (_buffer.Length > 0) ArrayPool<byte>.Shared.Return(_buffer);
        _buffer = [];
    }
}
