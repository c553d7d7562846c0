using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Payloads;

/// <summary>A stored block on its way to a caller.</summary>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The success response of payload_by_number. It may belong to a <see cref="ServedPage"/>.</param>
/// <param name="Signature">The unsafe block signer's 65-byte signature, if known.</param>
internal sealed record ServedBlock(
    BlockId Block, Hash32 ParentHash, ulong Timestamp, ReadOnlyMemory<byte> Wire, byte[]? Signature);
