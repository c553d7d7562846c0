using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>A row of the canonical index, with the block's parent hash.</summary>
public readonly record struct CanonicalRow(Hash32 Hash, Hash32 Parent, TrustRank Rank)
{
    /// <summary>True if the block is served to readers, peers and nodes.</summary>
    public bool IsVisible => Rank >= TrustRank.Signed;
}

/// <summary>The effect of an appended block on the canonical index.</summary>
/// <param name="IsCanonical">True if the height's row is set to this block or this rank.</param>
/// <param name="Rank">The height's resulting rank.</param>
/// <param name="Conflict">As in <see cref="AppendResult"/>.</param>
/// <param name="Replaced">As in <see cref="AppendResult"/>.</param>
public readonly record struct Placement(bool IsCanonical, TrustRank Rank, Hash32? Conflict, Hash32? Replaced);

/// <summary>
/// The rules by which an append updates the canonical index in every store: it may extend the canonical chain, but never change
/// or break it.
/// </summary>
/// <remarks>
/// <code>
/// canonical   48 == 49 == 50                   50' arrives: it is stored, and 50 stays canonical
/// and         48 == 49 == 50     51' -- 52'    the parent of 51' is 50': 51' and its descendants get rank Doubted
/// </code>
/// Only <see cref="CanonicalSwitch"/> replaces blocks, atomically, once the entire branch is stored.
/// </remarks>
public static class CanonicalAppendRules
{
    /// <param name="requested">The rank that is claimed for the block.</param>
    /// <param name="existing">The row of its height, or null.</param>
    /// <param name="below">The row below it, or null.</param>
    /// <param name="above">The row above it, or null.</param>
    public static Placement Place(
        Hash32 hash, Hash32 parent, TrustRank requested, CanonicalRow? existing, CanonicalRow? below, CanonicalRow? above)
    {
        TrustRank rank = requested >= TrustRank.Signed && !Fits(hash, parent, below, above) ? TrustRank.Doubted : requested;
        Hash32? conflict = rank == requested ? null : hash;
        if (existing is not { } row) return new Placement(true, rank, conflict, null);
        if (row.Hash != hash)
        {
            return row.IsVisible || rank <= row.Rank
                ? new Placement(false, row.Rank, row.Hash, null) : new Placement(true, rank, conflict, row.Hash);
        }

        // The block was rejected earlier.
        if (row.Rank == TrustRank.None) return new Placement(false, TrustRank.None, hash, null);
        if (rank > row.Rank) return new Placement(true, rank, conflict, null);
        return new Placement(false, row.Rank, row.IsVisible ? null : conflict, null);
    }

    /// <summary>Returns true if a block is consistent with its neighbors and may become visible to readers.</summary>
    public static bool Fits(Hash32 hash, Hash32 parent, CanonicalRow? below, CanonicalRow? above)
    {
        if (above is { IsVisible: true } child && child.Parent != hash) return false;
        if (below is not { } row) return true;
        return row.IsVisible ? row.Hash == parent : row.Hash != parent || row.Rank == TrustRank.Caller;
    }
}
