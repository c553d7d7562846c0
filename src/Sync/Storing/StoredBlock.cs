using System.Runtime.InteropServices;
using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>A verified block in its stored form.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="Wire">
/// The complete success response of payload_by_number: result code, version, snappy framing. Immutable. If the block came with a
/// <see cref="StoreJob.Lease"/>, valid only until it is stored.
/// </param>
/// <param name="Signature">The unsafe block signer's 65-byte signature, if known.</param>
/// <param name="Header">The RLP header to store with the block; null if it was not computed. Reads do not return it.</param>
public sealed record StoredBlock(
    ulong Number, Hash32 Hash, Hash32 ParentHash, ulong Timestamp, ReadOnlyMemory<byte> Wire, byte[]? Signature = null,
    byte[]? Header = null)
{
    /// <summary>Number and hash.</summary>
    public BlockId Id => new(Number, Hash);

    /// <summary>The block without its payload.</summary>
    public BlockLink Link => new(Id, ParentHash);

    /// <summary>The bytes of <see cref="Wire"/> as an array, without a copy where they fill one.</summary>
    public byte[] WireArray => MemoryMarshal.TryGetArray(Wire, out ArraySegment<byte> part) && part.Count == part.Array!.Length
        ? part.Array : Wire.ToArray();
}
