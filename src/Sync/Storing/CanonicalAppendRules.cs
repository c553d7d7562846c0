using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>A row of the canonical index with its link.</summary>
public readonly record struct CanonicalRow(Hash32 Hash, Hash32 Parent, TrustRank Rank)
{
    /// <summary>True if readers, peers and nodes get the block.</summary>
    public bool IsVisible => Rank >= TrustRank.Signed;
}

/// <summary>Where a block goes that is appended.</summary>
/// <param name="IsCanonical">True if its height gets this block or this rank now.</param>
/// <param name="Rank">The rank that its height has then.</param>
/// <param name="Conflict">As in <see cref="AppendResult"/>.</param>
/// <param name="Replaced">As in <see cref="AppendResult"/>.</param>
public readonly record struct Placement(bool IsCanonical, TrustRank Rank, Hash32? Conflict, Hash32? Replaced);

/// <summary>What an append may do to the canonical index, the same for every store: it adds to what readers have, and never
/// changes or breaks it.</summary>
/// <remarks>
/// <code>
/// readers have   48 == 49 == 50                      50' comes: stored beside 50, which stays
/// and            48 == 49 == 50     51' -- 52'       51' names 50': in doubt, and so is what hangs on it
/// </code>
/// Only <see cref="CanonicalSwitch"/> replaces blocks: all at a time, once the whole branch is there.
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

        if (row.Rank == TrustRank.None) return new Placement(false, TrustRank.None, hash, null);   // refused
        return rank > row.Rank
            ? new Placement(true, rank, conflict, null) : new Placement(false, row.Rank, row.IsVisible ? null : conflict, null);
    }

    /// <summary>True if readers may have a block between its neighbours.</summary>
    public static bool Fits(Hash32 hash, Hash32 parent, CanonicalRow? below, CanonicalRow? above)
    {
        if (above is { IsVisible: true } child && child.Parent != hash) return false;
        if (below is not { } row) return true;
        return row.IsVisible ? row.Hash == parent : row.Hash != parent || row.Rank == TrustRank.Caller;
    }
}
