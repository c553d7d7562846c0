using System.Runtime.InteropServices;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>A verified block as it lies in the store.</summary>
/// <param name="ParentHash">Hash of the block below.</param>
/// <param name="Timestamp">Seconds since 1970.</param>
/// <param name="Wire">The complete success response of payload_by_number: result code, version, snappy framing.
/// Never changed; where the block came with a <see cref="StoreJob.Lease"/>, valid until it is stored.</param>
/// <param name="Signature">The unsafe block signer's 65-byte signature, if known.</param>
/// <param name="Header">Its header in RLP, for the store to keep beside it; null if nobody has made it. Blocks are read without
/// it.</param>
public sealed record StoredBlock(
    ulong Number, Hash32 Hash, Hash32 ParentHash, ulong Timestamp, ReadOnlyMemory<byte> Wire, byte[]? Signature = null,
    byte[]? Header = null)
{
    /// <summary>Number and hash.</summary>
    public BlockId Id => new(Number, Hash);

    /// <summary>The bytes of <see cref="Wire"/> as an array, without a copy where they fill one.</summary>
    public byte[] WireArray => MemoryMarshal.TryGetArray(Wire, out ArraySegment<byte> part) && part.Count == part.Array!.Length
        ? part.Array : Wire.ToArray();
}
