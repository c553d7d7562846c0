using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Payloads;

/// <summary>A stored block on its way to a caller.</summary>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The success response of payload_by_number. It may belong to a <see cref="ServedPage"/>.</param>
/// <param name="Signature">The unsafe block signer's 65-byte signature, if known.</param>
internal sealed record ServedBlock(
    BlockId Block, Hash32 ParentHash, ulong Timestamp, ReadOnlyMemory<byte> Wire, byte[]? Signature)
{
    /// <summary>The stored header in RLP, or null.</summary>
    public byte[]? Header { get; init; }

    /// <summary>
    /// The verified receipts, in the format of <see cref="Codec.Receipts.ReceiptList"/>; null unless a stream includes receipts
    /// or logs. The list is empty if the bloom filter rules out all logs that the stream wants.
    /// </summary>
    public byte[]? Receipts { get; init; }

    /// <summary>Bytes of the payload and the receipts.</summary>
    public int Size => Wire.Length + (Receipts?.Length ?? 0);
}
