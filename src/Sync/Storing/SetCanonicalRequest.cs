using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>A request to make a stored block and its ancestors canonical.</summary>
/// <param name="Rank">Rank of the requester.</param>
/// <param name="Lowest">Below this height the chain is not kept.</param>
public sealed record SetCanonicalRequest(BlockId Target, TrustRank Rank, ulong Lowest);

/// <summary>The result of a <see cref="SetCanonicalRequest"/>.</summary>
/// <param name="At">
/// If done, the common ancestor. If missing, the ancestor that is not stored. If forbidden, the target's ancestor that is
/// outranked.
/// </param>
/// <param name="Other">If forbidden, the canonical block.</param>
/// <param name="Rank">If forbidden, its rank.</param>
public readonly record struct SetCanonicalResult(
    BlockId Target, SetCanonicalOutcome Kind, BlockId At = default, BlockId Other = default, TrustRank Rank = TrustRank.None);

/// <summary>Kinds of a <see cref="SetCanonicalResult"/>.</summary>
public enum SetCanonicalOutcome
{
    /// <summary>The block was canonical already.</summary>
    Same,

    /// <summary>No block of its height is stored, so no reorg is needed.</summary>
    Absent,

    /// <summary>The block and its ancestors are canonical now.</summary>
    Done,

    /// <summary>An ancestor is not stored.</summary>
    Missing,

    /// <summary>A block of a higher rank is canonical at one of the heights.</summary>
    Forbidden,
}
