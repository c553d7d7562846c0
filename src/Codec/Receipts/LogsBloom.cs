using System.Buffers.Binary;
using OpSync.Codec.Keccak;

namespace OpSync.Codec.Receipts;

/// <summary>The filter of 2,048 bits in which a header shows what its logs may contain: three bits for each address and topic
/// (yellow paper, section 4.3.1).</summary>
public static class LogsBloom
{
    /// <summary>Bytes of the filter.</summary>
    public const int Size = 256;

    private const int BitsOfValue = 3;

    /// <summary>Adds an address or a topic.</summary>
    public static void Add(Span<byte> bloom, ReadOnlySpan<byte> value)
    {
        ulong bits = BitsOf(value);
        for (int i = 0; i < BitsOfValue; i++) bloom[ByteIndexOf(bits, i, out byte mask)] |= mask;
    }

    /// <summary>Adds all that a list of logs has.</summary>
    public static void Add(Span<byte> bloom, LogReader logs)
    {
        while (logs.TryRead(out LogView log))
        {
            Add(bloom, log.Address);
            for (int i = 0; i < log.TopicCount; i++) Add(bloom, log.Topic(i));
        }
    }

    /// <summary>Computes the bits that <see cref="MayHave"/> tests, for reuse across many blocks.</summary>
    public static ulong BitsOf(ReadOnlySpan<byte> value) => BinaryPrimitives.ReadUInt64BigEndian(Keccak256.Hash(value).Bytes);

    /// <summary>False if no log of the block has the value.</summary>
    /// <param name="bits">The <see cref="BitsOf"/> an address or a topic.</param>
    public static bool MayHave(ReadOnlySpan<byte> bloom, ulong bits)
    {
        for (int i = 0; i < BitsOfValue; i++)
        {
            if ((bloom[ByteIndexOf(bits, i, out byte mask)] & mask) == 0) return false;
        }

        return true;
    }

    private static int ByteIndexOf(ulong bits, int index, out byte mask)
    {
        int bit = (int)(bits >> (48 - (16 * index))) & ((8 * Size) - 1);
        mask = (byte)(1 << (bit & 7));
        return Size - 1 - (bit >> 3);
    }
}
