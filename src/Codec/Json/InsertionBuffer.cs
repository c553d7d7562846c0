using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.Json;

/// <summary>A growing, pooled buffer for RLP whose headers are inserted once the size of their content is known.</summary>
internal sealed class InsertionBuffer : IDisposable
{
    private const int CapacityMin = 4 << 10;

    private byte[] _bytes = [];

    /// <summary>Number of bytes written. Lower it to discard the last ones.</summary>
    public int Length { get; set; }

    public int Capacity => _bytes.Length;

    /// <summary>The bytes written, valid until the next change.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, Length);

    /// <summary>Adds room at the end, which the caller fills.</summary>
    public Span<byte> Append(int count)
    {
        if (count > _bytes.Length - Length)
        {
            byte[] larger = BufferPool.Rent(Math.Max(CapacityMin, Math.Max(Length + count, 2 * _bytes.Length)));
            Written.CopyTo(larger);
            BufferPool.Return(_bytes);
            _bytes = larger;
        }

        Length += count;
        return _bytes.AsSpan(Length - count, count);
    }

    public void Insert(int offset, ReadOnlySpan<byte> bytes)
    {
        int moved = Length - offset;
        Append(bytes.Length);
        _bytes.AsSpan(offset, moved).CopyTo(_bytes.AsSpan(offset + bytes.Length));
        bytes.CopyTo(_bytes.AsSpan(offset));
    }

    /// <summary>Makes the bytes from an offset on the content of a string.</summary>
    public void WrapInString(int offset)
    {
        if (RlpWriter.IsItsOwnItem(Written.Span[offset..])) return;
        Span<byte> header = stackalloc byte[RlpWriter.HeaderSizeMax];
        RlpWriter writer = new(header);
        writer.WriteStringHeader(Length - offset);
        Insert(offset, header[..writer.Written]);
    }

    public void Dispose()
    {
        BufferPool.Return(_bytes);
        _bytes = [];
        Length = 0;
    }
}
