using System.Buffers;
using OpSync.Codec.Varint;

namespace OpSync.Codec.Snappy;

/// <summary>
/// Snappy's block format: the content length as a varint, then literals and copies. See google/snappy, format_description.txt.
/// </summary>
/// <remarks>
/// Stateless; output is written at the start of the target. Compression uses Snappier. Untrusted input is decompressed here,
/// because that must not allocate and must distinguish truncated from invalid blocks, which Snappier does not.
/// </remarks>
public static class SnappyBlock
{
    /// <summary>Bytes of a length field at most: 32 bits in groups of seven.</summary>
    private const int HeaderSizeMax = 5;

    /// <summary>The size a compressor of snappy may reach at most for content of <paramref name="length"/> bytes.</summary>
    /// <param name="length">0 or more, in bytes.</param>
    /// <exception cref="OverflowException">The size would not fit an array.</exception>
    public static int CompressedSizeMax(int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        return checked(32 + length + length / 6);
    }

    /// <summary>Compresses <paramref name="source"/>.</summary>
    /// <param name="target">At least <see cref="CompressedSizeMax"/> bytes.</param>
    /// <returns>Bytes written.</returns>
    /// <exception cref="ArgumentException">The target is too small.</exception>
    public static int Compress(ReadOnlySpan<byte> source, Span<byte> target)
    {
        if (target.Length < CompressedSizeMax(source.Length))
        {
            throw new ArgumentException(
                $"{source.Length} bytes need a target of {CompressedSizeMax(source.Length)}.", nameof(target));
        }

        return Snappier.Snappy.Compress(source, target);
    }

    /// <summary>Reads the content length, so that the caller can validate it before allocating.</summary>
    /// <param name="headerSize">Size of the length field.</param>
    /// <param name="headerSizeMax">Maximum size of the length field, for a protocol that allows more than the format.</param>
    /// <returns>
    /// <see cref="SnappyFault.Truncated"/> also if too few bytes follow to produce that length: an element yields at most 64
    /// bytes from 3. <see cref="SnappyFault.TooLarge"/> for 2 GiB or more.
    /// </returns>
    public static SnappyFault TryReadLength(
        ReadOnlySpan<byte> source, out int length, out int headerSize, int headerSizeMax = HeaderSizeMax)
    {
        length = 0;
        headerSize = 0;
        ReadOnlySpan<byte> header = source[..Math.Min(source.Length, headerSizeMax)];
        OperationStatus status = Uvarint.Read(header, out ulong value, out int size, canonical: false);
        if (status == OperationStatus.NeedMoreData && header.Length < headerSizeMax) return SnappyFault.Truncated;
        if (status != OperationStatus.Done || value > uint.MaxValue) return SnappyFault.BadHeader;
        if (value > int.MaxValue) return SnappyFault.TooLarge;
        if (value * 3 > (ulong)(source.Length - size) * 64) return SnappyFault.Truncated;
        length = (int)value;
        headerSize = size;
        return SnappyFault.None;
    }

    /// <summary>Decompresses a block.</summary>
    /// <param name="target">Its length is the limit. No byte after the declared content is written; after a fault the bytes
    /// before are undefined.</param>
    /// <param name="written">Bytes of content, 0 after a fault.</param>
    /// <param name="headerSizeMax">As for <see cref="TryReadLength"/>.</param>
    public static SnappyFault Decompress(
        ReadOnlySpan<byte> source, Span<byte> target, out int written, int headerSizeMax = HeaderSizeMax)
    {
        written = 0;
        SnappyFault fault = TryReadLength(source, out int length, out int headerSize, headerSizeMax);
        if (fault != SnappyFault.None) return fault;
        if (length > target.Length) return SnappyFault.TooLarge;

        fault = SnappyDecompressor.Decompress(source[headerSize..], target[..length]);
        if (fault == SnappyFault.None) written = length;
        return fault;
    }
}
