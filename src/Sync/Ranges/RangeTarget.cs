using OpSync.Codec.Primitives;

namespace OpSync.Sync.Ranges;

/// <summary>The heights that a range must fetch and the anchor that it trusts. Persisted before any work starts.</summary>
/// <param name="Anchor">
/// The trusted block, at <c>Range.Last</c> or up to <see cref="AnchorDistanceMax"/> above it. Blocks above <c>Range.Last</c> are
/// fetched for their parent hashes and stored like the others.
/// </param>
/// <param name="LowerLink">If present, the block below <c>Range.First</c> to which the range must attach.</param>
/// <param name="PreferredPeer">If present, the peer to use first for all heights, as long as it responds.</param>
public sealed record RangeTarget(BlockRange Range, Anchor Anchor, BlockId? LowerLink = null, PeerKey? PreferredPeer = null)
{
    /// <summary>
    /// Maximum distance in blocks from the last wanted height up to the anchor. It covers the distance between two heads, and is
    /// small enough to fetch the blocks only for linking.
    /// </summary>
    public const ulong AnchorDistanceMax = 8_192;

    /// <summary>Checks that the fields are consistent.</summary>
    /// <exception cref="ArgumentException">
    /// The anchor is below the range, is too far above it or has no rank; the range is longer than 2^62 heights; or the lower
    /// link is not directly below the range.
    /// </exception>
    public void Validate()
    {
        if (Anchor.Number < Range.Last || Anchor.Number - Range.Last > AnchorDistanceMax)
        {
            throw new ArgumentException(
                $"The anchor {Anchor.Number} must be at {Range.Last} or up to {AnchorDistanceMax} above it.");
        }

        if (Anchor.Rank == TrustRank.None) throw new ArgumentException("The anchor has no rank.");
        if (Anchor.Number - Range.First >= 1UL << 62) throw new ArgumentException($"The range {Range} is too long.");
        if (LowerLink is { } link && (Range.First == 0 || link.Number != Range.First - 1))
            throw new ArgumentException($"The lower link {link.Number} is not directly below {Range}.");
    }
}
