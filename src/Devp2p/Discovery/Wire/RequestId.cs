using System.Buffers.Binary;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>Correlates a response with its request. Up to 8 bytes; leading zeros are significant.</summary>
internal readonly record struct RequestId(ulong Value, int Length)
{
    /// <summary>Maximum length in bytes. Requests with a longer ID are ignored.</summary>
    public const int LengthMax = 8;

    public static bool TryRead(ref RlpReader reader, out RequestId id)
    {
        id = default;
        if (!reader.TryReadString(out ReadOnlySpan<byte> bytes, LengthMax)) return false;
        ulong value = 0;
        foreach (byte b in bytes) value = value << 8 | b;
        id = new RequestId(value, bytes.Length);
        return true;
    }

    public byte[] ToRlp()
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, Value);
        return RlpItem.Of(bytes[^Length..]);
    }
}
