using System.Buffers.Binary;
using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Storage;

/// <summary>Constants and validation shared by all stores.</summary>
internal static class StoreRules
{
    /// <summary>
    /// Maximum items per append, and hashes per read. Limits the memory and time of one call, and is far above a sensible group
    /// size.
    /// </summary>
    public const int CountMax = 4_096;

    /// <summary>Highest number a signed key can hold; no chain comes near it.</summary>
    public const ulong NumberMax = long.MaxValue;

    /// <summary>Length of a signature in bytes.</summary>
    private const int SignatureLength = 65;

    /// <summary>First eight bytes of a hash, by which it is found. Equal prefixes of two hashes are possible and rare.</summary>
    public static long Prefix(Hash32 hash) => BinaryPrimitives.ReadInt64BigEndian(hash.Bytes);

    /// <summary>Cuts a range to the numbers that a store can hold. False if it has none of them.</summary>
    public static bool TryClip(BlockRange range, out BlockRange clipped)
    {
        clipped = range.First > NumberMax ? default : new BlockRange(range.First, Math.Min(range.Last, NumberMax));
        return range.First <= NumberMax;
    }

    /// <summary>Throws if an item is malformed or there are too many.</summary>
    /// <exception cref="ArgumentException">The message describes the problem.</exception>
    public static void Validate(IReadOnlyList<AppendItem> items)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(items.Count, CountMax);
        foreach (AppendItem item in items)
        {
            StoredBlock block = item.Block;
            ArgumentOutOfRangeException.ThrowIfGreaterThan(block.Number, NumberMax);
            if (item.Rank == TrustRank.None) throw new ArgumentException($"Block {block.Id} has no trust rank.", nameof(items));
            if (block.Wire.Length == 0) throw new ArgumentException($"Block {block.Id} has no bytes.", nameof(items));
            if (block.Signature is { Length: not SignatureLength })
            {
                throw new ArgumentException(
                    $"The signature of block {block.Id} has {block.Signature.Length} bytes.", nameof(items));
            }
        }
    }
}
