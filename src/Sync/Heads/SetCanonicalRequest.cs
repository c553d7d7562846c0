using OpSync.Codec.Primitives;

namespace OpSync.Sync.Heads;

/// <summary>An order to make a stored block and its ancestors canonical.</summary>
/// <param name="Rank">Rank of whoever says so.</param>
/// <param name="Lowest">Below this height the chain is not kept.</param>
public sealed record SetCanonicalRequest(BlockId Target, TrustRank Rank, ulong Lowest);

/// <summary>What came of a <see cref="SetCanonicalRequest"/>.</summary>
/// <param name="At">If done: the highest block that both forks have. If missing: the ancestor that is not stored. If forbidden:
/// the block of the target's chain that is so.</param>
/// <param name="Other">If forbidden: the block that stands.</param>
/// <param name="Rank">If forbidden: the rank that stands.</param>
public readonly record struct SetCanonicalResult(
    BlockId Target, SetCanonicalOutcome Kind, BlockId At = default, BlockId Other = default, TrustRank Rank = TrustRank.None);

/// <summary>Kinds of a <see cref="SetCanonicalResult"/>.</summary>
public enum SetCanonicalOutcome
{
    /// <summary>The block was canonical already.</summary>
    Same,

    /// <summary>No block of its height is stored, so there is nothing to leave.</summary>
    Absent,

    /// <summary>The block and its ancestors are canonical now.</summary>
    Done,

    /// <summary>An ancestor is not stored.</summary>
    Missing,

    /// <summary>A height is held by a higher rank.</summary>
    Forbidden,
}
