using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>Follows the links down from an anchor, and says how far its rank reaches. A store feeds it the rows from the one
/// above the anchor down to the one below <paramref name="lowest"/>.</summary>
/// <remarks>What readers do not have yet is shown to them only if it links to what they have above and below.</remarks>
/// <param name="anchor">The highest block that gets the rank.</param>
/// <param name="lowest">The lowest height that may get it now.</param>
public sealed class RankPropagation(BlockId anchor, ulong lowest)
{
    private BlockId? _below;   // the block that the last one names as its parent
    private bool _hasHidden, _isDetached;

    /// <summary>The lowest block that gets the rank; null if there is none.</summary>
    public ulong? Reached { get; private set; }

    /// <summary>Only blocks that have this rank already get the higher one.</summary>
    public TrustRank RankMin => _hasHidden && _isDetached ? TrustRank.Signed : TrustRank.Caller;

    /// <summary>Where the links go on below; null if they end.</summary>
    public BlockId? Next => Reached == lowest && lowest > 0 ? _below : null;

    /// <summary>Takes the next row below.</summary>
    /// <returns>True if the one below it is wanted too.</returns>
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
