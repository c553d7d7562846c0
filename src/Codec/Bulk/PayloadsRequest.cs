using System.Buffers.Binary;

namespace OpSync.Codec.Bulk;

/// <summary>Requests the payloads of consecutive heights, ascending.</summary>
/// <param name="BytesMax">Maximum total payload size; at least one payload is always sent.</param>
public readonly record struct PayloadsRequest(ulong First, ulong Last, int BytesMax)
{
    /// <summary>Bytes on the wire.</summary>
    public const int Size = 8 + 8 + 4;

    /// <summary>Maximum number of heights per request.</summary>
    public const int CountMax = 1_024;

    /// <summary>Heights asked for.</summary>
    public int Count => (int)(Last - First) + 1;

    /// <summary>Writes the request.</summary>
    /// <param name="target">At least <see cref="Size"/> bytes.</param>
    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, First);
        BinaryPrimitives.WriteUInt64LittleEndian(target[8..], Last);
        BinaryPrimitives.WriteInt32LittleEndian(target[16..], BytesMax);
    }

    /// <summary>Parses a request.</summary>
    /// <returns>False if it is truncated, or its range is reversed or too large.</returns>
    public static bool TryRead(ReadOnlySpan<byte> source, out PayloadsRequest request)
    {
        request = default;
        if (source.Length < Size) return false;
        request = new PayloadsRequest(
            BinaryPrimitives.ReadUInt64LittleEndian(source),
            BinaryPrimitives.ReadUInt64LittleEndian(source[8..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[16..]));
        return request.First <= request.Last && request.Last - request.First < CountMax && request.BytesMax >= 0;
    }
}
