using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Storage;

/// <summary>Constants and helpers shared by the receipt stores.</summary>
internal static class ReceiptRules
{
    /// <summary>Totals are kept per section of 2^14 heights.</summary>
    public const int SectionShift = 14;

    /// <summary>Receipts deleted in one commit.</summary>
    public const int StepLength = 1_024;

    /// <summary>Maximum number of candidate blocks for a transaction lookup. Prefix collisions are rare.</summary>
    public const int FoundMax = 8;

    /// <summary>
    /// Returns the first 4 bytes of a transaction hash, the key for finding its block. Callers confirm the match against the
    /// block.
    /// </summary>
    public static int Prefix(Hash32 transaction) => BinaryPrimitives.ReadInt32BigEndian(transaction.Bytes);
}
