using System.Buffers.Binary;
using OpSync.Codec.OpStack;

namespace OpSync.Codec.Bulk;

/// <summary>Writes a headers response: result code, RLP items with 2-byte lengths, and trailer.</summary>
public sealed class HeadersWriter
{
    private readonly byte[] _target;

    /// <summary>Begins a success.</summary>
    /// <param name="target">Room for <see cref="SizeMax"/> of the headers to be written.</param>
    public HeadersWriter(byte[] target)
    {
        _target = target;
        _target[0] = (byte)BulkCode.Success;
        Written = 1;
    }

    /// <summary>Bytes written so far.</summary>
    public int Written { get; private set; }

    /// <summary>Buffer for the next header. Pass the number of bytes used to <see cref="Commit"/>.</summary>
    public Span<byte> Next => _target.AsSpan(Written + 2, BlockHeaderView.SizeMax);

    /// <summary>Returns the maximum size in bytes of a response with this many headers.</summary>
    public static int SizeMax(int count) => 1 + (count * (2 + BlockHeaderView.SizeMax)) + 2 + BulkProtocols.EndSize;

    /// <summary>Takes the header that was written into <see cref="Next"/>.</summary>
    /// <param name="length">Its bytes, 1 or more.</param>
    public void Commit(int length)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_target.AsSpan(Written), (ushort)length);
        Written += 2 + length;
    }

    /// <summary>Writes the trailer.</summary>
    /// <param name="retryAfter">Retry delay, for <see cref="BulkEnd.RateLimited"/>.</param>
    public void End(BulkEnd end, TimeSpan retryAfter)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(_target.AsSpan(Written), 0);
        BulkResponse.WriteEnd(end, retryAfter, _target.AsSpan(Written + 2));
        Written += 2 + BulkProtocols.EndSize;
    }
}
