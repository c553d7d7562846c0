using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>A range of missing blocks, anchored by the parent hash of the block above.</summary>
/// <param name="Last">Hash of the highest block.</param>
/// <param name="Below">The stored block to which the lowest one must attach, or null.</param>
/// <param name="IsClaim">True if the blocks are untrusted and are fetched only to resolve ancestry.</param>
/// <param name="Purpose">Why the blocks are needed.</param>
internal readonly record struct Gap(
    BlockRange Range, Hash32 Last, BlockId? Below = null, bool IsClaim = false, GapPurpose Purpose = GapPurpose.Chain)
{
    /// <summary>The highest block.</summary>
    public BlockId Top => new(Range.Last, Last);

    /// <summary>True if one range replaces the other.</summary>
    public bool HasSamePurpose(Gap other) => (Purpose, IsClaim) == (other.Purpose, other.IsClaim);
}

/// <summary>Why the blocks of a gap are needed.</summary>
internal enum GapPurpose : byte
{
    /// <summary>No longer needed.</summary>
    None = 0,

    /// <summary>The chain below the head.</summary>
    Chain = 1,

    /// <summary>The chain below the head, in parallel with a longer range.</summary>
    Beside = 2,

    /// <summary>The head's branch, down to its fork point.</summary>
    Branch = 3,

    /// <summary>The chain below the followed blocks, down to the sources' safe and finalized blocks.</summary>
    Below = 4,
}
