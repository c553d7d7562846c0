using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>The result of one read of the canonical index at the heights of a few blocks.</summary>
/// <param name="genesis">The genesis block. It is never stored and is always finalized.</param>
/// <param name="entries">The entries at the heights from <see cref="HeightsOf"/>.</param>
public sealed class CanonicalSnapshot(BlockId genesis, IReadOnlyList<CanonicalEntry> entries)
{
    /// <summary>Returns the heights that must be read to check the blocks that are not null.</summary>
    public static ulong[] HeightsOf(BlockId genesis, params BlockId?[] blocks) =>
        [.. blocks.OfType<BlockId>().Select(static b => b.Number).Where(n => n != genesis.Number).Distinct()];

    /// <summary>Returns the entry at a height; null if it has no block that readers see.</summary>
    public CanonicalEntry? Find(ulong number)
    {
        if (number == genesis.Number) return new CanonicalEntry(number, genesis.Hash, TrustRank.Finalized);
        foreach (CanonicalEntry entry in entries)
        {
            if (entry.Number == number && entry.Rank >= TrustRank.Signed) return entry;
        }

        return null;
    }

    /// <summary>Returns the block if it is canonical with at least the given rank; otherwise null.</summary>
    public BlockId? Confirm(BlockId? block, TrustRank rankMin) =>
        block is { } named && Find(named.Number) is { } entry && entry.Hash == named.Hash && entry.Rank >= rankMin ? block : null;

    /// <summary>True if each of the two heads is null, or canonical with its rank.</summary>
    public bool Confirms(BlockId? safe, BlockId? finalized) =>
        Confirm(safe, TrustRank.Safe) == safe && Confirm(finalized, TrustRank.Finalized) == finalized;
}
