using OpSync.Codec.Primitives;

namespace OpSync.Model;

/// <summary>A block that is trusted before anything is fetched.</summary>
/// <param name="Number">Height of the block.</param>
/// <param name="Rank">Trust rank of the block.</param>
public readonly record struct Anchor(ulong Number, Hash32 Hash, TrustRank Rank)
{
    /// <summary>Creates an anchor at the given block.</summary>
    public Anchor(BlockId block, TrustRank rank)
        : this(block.Number, block.Hash, rank)
    {
    }

    /// <summary>Number and hash.</summary>
    public BlockId Block => new(Number, Hash);

    /// <summary>True if the anchor is trusted for the whole chain, not only by the caller of a range.</summary>
    public bool IsChainRank => Rank >= TrustRank.Signed;

    /// <summary>
    /// True if a block that conflicts with this anchor proves misbehavior. Any other anchor may be reorged out, and a peer that
    /// serves the replacement is honest.
    /// </summary>
    public bool IsProof => Rank >= TrustRank.Finalized;
}
