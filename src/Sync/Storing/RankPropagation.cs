using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>
/// Follows parent hashes down from an anchor to find how far its rank propagates. The store feeds it the rows from the one above
/// the anchor down to the one below <paramref name="lowest"/>.
/// </summary>
/// <remarks>
/// Blocks that are not yet visible to readers become visible only if they link to the canonical blocks above and below them.
/// </remarks>
/// <param name="anchor">The highest block that gets the rank.</param>
/// <param name="lowest">The lowest height that may get it in this pass.</param>
public sealed class RankPropagation(BlockId anchor, ulong lowest)
{
    private BlockId? _below;   // the parent of the last visited block
    private bool _hasHidden;
    private bool _isDetached;

    /// <summary>The lowest block that gets the rank; null if there is none.</summary>
    public ulong? Reached { get; private set; }

    /// <summary>Only blocks that have this rank already get the higher one.</summary>
    public TrustRank RankMin => _hasHidden && _isDetached ? TrustRank.Signed : TrustRank.Caller;

    /// <summary>The block at which the next pass continues; null if the linked run ends.</summary>
    public BlockId? Next => Reached == lowest && lowest > 0 ? _below : null;

    /// <summary>Visits the next lower row.</summary>
    /// <returns>True if the row below it is needed too.</returns>
    public bool Visit(ulong number, in CanonicalRow row)
    {
        if (number > anchor.Number)
        {
            _isDetached = row.IsVisible && row.Parent != anchor.Hash;
            return true;
        }

        BlockId expected = _below ?? anchor;
        if (number != expected.Number) return false;
        bool isLinked = row.Hash == expected.Hash;
        if (number < lowest || !isLinked || row.Rank == TrustRank.None)
        {
            _isDetached |= Reached is not null && (row.IsVisible ? !isLinked : isLinked && row.Rank == TrustRank.None);
            return false;
        }

        _hasHidden |= !row.IsVisible;
        Reached = number;
        _below = new BlockId(number - Math.Min(number, 1), row.Parent);
        return number > 0;
    }
}
