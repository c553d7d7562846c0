using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>The heads of a chain as everybody is told of them. All of them are of one look.</summary>
public sealed record ChainHeads
{
    /// <summary>Why they are what they are; null before the first look.</summary>
    public ForkChoiceResult? ForkChoice { get; init; }

    public Head? Unsafe { get; init; }

    public Head? Safe { get; init; }

    public Head? Finalized { get; init; }

    /// <summary>The highest block to which readers have everything.</summary>
    public BlockId? ContiguousHead { get; init; }

    /// <summary>True if readers have blocks, and none of them is known to be right.</summary>
    public bool IsUnconfirmed { get; init; }

    /// <summary>Blocks that readers lack between that one and the head.</summary>
    public ulong Missing { get; init; }

    /// <summary>What keeps the head's chain from readers: the block that belongs there, and the one that stands; null for
    /// nothing.</summary>
    public (BlockId Wanted, CanonicalEntry Stands)? Obstacle { get; init; }

    /// <summary>If the latest signed block was too high for its time: its height, and the highest one that is possible by the
    /// chain's rules.</summary>
    public (ulong Number, ulong Highest)? Impossible { get; init; }
}
