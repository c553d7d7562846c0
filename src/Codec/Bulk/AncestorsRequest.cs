using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Bulk;

/// <summary>Requests a block by hash, and its ancestors.</summary>
/// <param name="Hash">Hash of the first block.</param>
/// <param name="Count">Number of blocks, 1 to <see cref="CountMax"/>.</param>
/// <param name="BytesMax">Maximum total payload size; at least one payload is always sent.</param>
public readonly record struct AncestorsRequest(Hash32 Hash, int Count, int BytesMax)
{
    /// <summary>Bytes on the wire: hash, count (2), bytes (4).</summary>
    public const int Size = Hash32.Size + 2 + 4;

    /// <summary>Maximum number of blocks per response. Longer runs are faster to fetch by number.</summary>
    public const int CountMax = 64;

    /// <summary>Writes the request.</summary>
    /// <param name="target">At least <see cref="Size"/> bytes.</param>
    public void Write(Span<byte> target)
    {
        Hash.CopyTo(target);
        BinaryPrimitives.WriteUInt16LittleEndian(target[32..], (ushort)Count);
        BinaryPrimitives.WriteInt32LittleEndian(target[34..], BytesMax);
    }

    /// <summary>Parses a request.</summary>
    /// <returns>False if it is truncated or a limit is out of range.</returns>
    public static bool TryRead(ReadOnlySpan<byte> source, out AncestorsRequest request)
    {
        request = default;
        if (source.Length < Size) return false;
        request = new AncestorsRequest(
            new Hash32(source[..Hash32.Size]),
            BinaryPrimitives.ReadUInt16LittleEndian(source[32..]),
            BinaryPrimitives.ReadInt32LittleEndian(source[34..]));
        return request.Count is >= 1 and <= CountMax && request.BytesMax >= 0;
    }
}
