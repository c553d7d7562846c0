using System.Buffers.Binary;

namespace OpSync.Codec.Bulk;

/// <summary>A peer's self-reported stored ranges and rate limits. Used only as a scheduling hint.</summary>
/// <param name="Available">Contiguous height ranges, ascending. Limited to the latest <see cref="SpansMax"/>.</param>
/// <param name="BlocksPerSecond">Rate limit for this requester. A header costs a fraction of a block.</param>
/// <param name="HeadersPerBlock">Number of headers that cost as much as one block.</param>
public sealed record StatusReply(IReadOnlyList<AvailableSpan> Available, double BlocksPerSecond, int Burst, int HeadersPerBlock)
{
    /// <summary>A request in bytes: its version, 0.</summary>
    public const int RequestSize = 1;

    /// <summary>Maximum number of spans.</summary>
    public const int SpansMax = 64;

    /// <summary>Maximum response size in bytes.</summary>
    public const int SizeMax = 1 + FixedSize + (SpansMax * SpanSize);

    private const int FixedSize = 8 + 4 + 4 + 1;
    private const int SpanSize = 16;

    /// <summary>
    /// Encodes the response: code, thousandths of blocks per second (8), burst (4), headers per block (4), number of spans (1),
    /// spans.
    /// </summary>
    public byte[] Write()
    {
        byte[] response = new byte[1 + FixedSize + (Available.Count * SpanSize)];
        Span<byte> target = response;
        BinaryPrimitives.WriteUInt64LittleEndian(target[1..], (ulong)(BlocksPerSecond * 1_000));
        BinaryPrimitives.WriteInt32LittleEndian(target[9..], Burst);
        BinaryPrimitives.WriteInt32LittleEndian(target[13..], HeadersPerBlock);
        target[17] = checked((byte)Available.Count);
        target = target[(1 + FixedSize)..];
        foreach (AvailableSpan span in Available)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(target, span.First);
            BinaryPrimitives.WriteUInt64LittleEndian(target[8..], span.Last);
            target = target[SpanSize..];
        }

        return response;
    }

    /// <summary>Parses and validates a response.</summary>
    /// <param name="code">The result code; only a success has a reply.</param>
    public static BulkFault Read(ReadOnlySpan<byte> source, out BulkCode code, out StatusReply? reply)
    {
        reply = null;
        BulkFault fault = BulkResponse.ReadCode(source, out code, out _);
        if (fault != BulkFault.None || code != BulkCode.Success) return fault;
        if (source.Length < 1 + FixedSize) return BulkFault.Truncated;
        int count = source[17];
        if (count > SpansMax) return BulkFault.TooMany;
        int size = 1 + FixedSize + (count * SpanSize);
        if (source.Length != size) return source.Length < size ? BulkFault.Truncated : BulkFault.TrailingBytes;

        AvailableSpan[] available = new AvailableSpan[count];
        for (int i = 0; i < count; i++)
        {
            ReadOnlySpan<byte> at = source[(1 + FixedSize + (i * SpanSize))..];
            available[i] = new AvailableSpan(
                BinaryPrimitives.ReadUInt64LittleEndian(at), BinaryPrimitives.ReadUInt64LittleEndian(at[8..]));
            if (available[i].First > available[i].Last || (i > 0 && available[i].First <= available[i - 1].Last))
                return BulkFault.Senseless;
        }

        int burst = BinaryPrimitives.ReadInt32LittleEndian(source[9..]);
        int headers = BinaryPrimitives.ReadInt32LittleEndian(source[13..]);
        if (burst < 0 || headers < 0) return BulkFault.Senseless;
        reply = new StatusReply(available, BinaryPrimitives.ReadUInt64LittleEndian(source[1..]) / 1_000.0, burst, headers);
        return BulkFault.None;
    }
}
