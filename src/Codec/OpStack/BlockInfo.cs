using OpSync.Codec.Primitives;

namespace OpSync.Codec.OpStack;

/// <summary>Block metadata extracted during verification.</summary>
/// <param name="ParentHash">Hash of the parent block.</param>
/// <param name="Timestamp">Unix time in seconds.</param>
/// <param name="Version">The payload version.</param>
/// <param name="SszLength">Size of the SSZ in bytes, including the envelope.</param>
/// <param name="TransactionCount">Number of transactions.</param>
public readonly record struct BlockInfo(
    ulong Number, Hash32 Hash, Hash32 ParentHash, ulong Timestamp, PayloadVersion Version, int SszLength, int TransactionCount)
{
    /// <summary>Number and hash.</summary>
    public BlockId Id => new(Number, Hash);
}
