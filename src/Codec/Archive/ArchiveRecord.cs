using System.Buffers;
using System.Buffers.Binary;

namespace OpSync.Codec.Archive;

/// <summary>
/// Header of an export file record: 13 bytes, little-endian, followed by the optional signature and the payload.
/// </summary>
/// <remarks>
/// <code>
///  0  8  height
///  8  1  flags: bit 0 = a 65-byte signature precedes the payload; other bits are 0
///  9  4  payload length
/// </code>
/// The payload is a payload_by_number success response (result code, version, snappy framing), exactly as stored.
/// </remarks>
/// <param name="HasSignature">True if a 65-byte signature follows.</param>
public readonly record struct ArchiveRecord(ulong Number, bool HasSignature, int PayloadSize)
{
    /// <summary>Length of the head in bytes.</summary>
    public const int Size = 13;

    /// <summary>Length of a signature: r, s, recovery id.</summary>
    public const int SignatureSize = 65;

    /// <summary>Reads a record head.</summary>
    /// <param name="source">At least 13 bytes.</param>
    /// <param name="payloadSizeMax">A longer payload is invalid; checked before any memory is taken for it.</param>
    public static OperationStatus Read(ReadOnlySpan<byte> source, int payloadSizeMax, out ArchiveRecord record)
    {
        record = default;
        if (source.Length < Size) return OperationStatus.NeedMoreData;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(source[9..]);
        if (source[8] > 1 || length > (uint)payloadSizeMax) return OperationStatus.InvalidData;
        record = new ArchiveRecord(BinaryPrimitives.ReadUInt64LittleEndian(source), source[8] == 1, (int)length);
        return OperationStatus.Done;
    }

    /// <summary>Writes the head.</summary>
    /// <param name="target">Exactly 13 bytes.</param>
    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(target, Number);
        target[8] = HasSignature ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt32LittleEndian(target[9..], (uint)PayloadSize);
    }
}
