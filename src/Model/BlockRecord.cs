using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>The metadata that the sync logic needs about a block whose bytes have been verified.</summary>
/// <param name="Number">Height; equal to the requested height.</param>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="Size">Size of the payload in memory, in bytes.</param>
public readonly record struct BlockRecord(ulong Number, Hash32 Hash, Hash32 ParentHash, ulong Timestamp, int Size)
{
    /// <summary>Number and hash.</summary>
    public BlockId Id => new(Number, Hash);
}
