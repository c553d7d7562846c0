using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>Heights that are missing, and the hash of the highest of them, which the block above names.</summary>
/// <param name="Last">Hash of the highest block.</param>
/// <param name="Below">The stored block to which the lowest one must attach, or null.</param>
/// <param name="IsClaim">True if nobody may have these blocks before it is shown that they hang on the chain.</param>
/// <param name="Purpose">What the blocks are wanted for.</param>
public readonly record struct Gap(
    BlockRange Range, Hash32 Last, BlockId? Below = null, bool IsClaim = false, GapPurpose Purpose = GapPurpose.Chain)
{
    /// <summary>The highest block.</summary>
    public BlockId Top => new(Range.Last, Last);

    /// <summary>True if one range has to do for both.</summary>
    public bool HasSamePurpose(Gap other) => (Purpose, IsClaim) == (other.Purpose, other.IsClaim);
}

/// <summary>What the blocks of a gap are wanted for.</summary>
public enum GapPurpose : byte
{
    /// <summary>Nothing any more.</summary>
    None = 0,

    /// <summary>The chain below the head.</summary>
    Chain = 1,

    /// <summary>The same, beside a range that takes longer.</summary>
    Beside = 2,

    /// <summary>The branch that a head is on, down to where it leaves the stored chain.</summary>
    Branch = 3,

    /// <summary>The branch that the chain is on, below what is stored of it. Only in documents of former versions.</summary>
    Below = 4,
}
