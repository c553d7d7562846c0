using System.IO.Compression;

namespace OpSync.Storage;

/// <summary>Compresses receipts for storage, each list separately, with Brotli.</summary>
/// <remarks>Logs are mostly zeros and the same few addresses and topics.</remarks>
internal static class ReceiptPacking
{
    /// <summary>Higher levels are much slower and save little.</summary>
    private const int Quality = 4;

    /// <summary>Window of 2^18 bytes: more than the receipts of nearly every block.</summary>
    private const int Window = 18;

    public static byte[] Pack(ReadOnlySpan<byte> list)
    {
        byte[] packed = new byte[BrotliEncoder.GetMaxCompressedLength(list.Length)];
        return BrotliEncoder.TryCompress(list, packed, out int length, Quality, Window)
            ? packed[..length] : throw new InvalidOperationException($"Failed to compress {list.Length} bytes of receipts.");
    }

    /// <param name="size">Uncompressed size of the list.</param>
    /// <returns>Null if the data is corrupt. The receipts are then fetched again; other blocks are unaffected.</returns>
    public static byte[]? Unpack(ReadOnlySpan<byte> packed, int size)
    {
        byte[] list = new byte[Math.Max(0, size)];
        return BrotliDecoder.TryDecompress(packed, list, out int length) && length == size ? list : null;
    }
}
