using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.ForkChoice;

/// <summary>The store operations that a <see cref="HeadReconciler"/> needs.</summary>
/// <remarks>
/// Each read is one query, because other components write concurrently, and costs the same for a run of any length. All methods
/// throw while the store is unavailable, which ends the reconcile pass.
/// </remarks>
internal interface IHeadStore
{
    /// <summary>Returns the reorgs after a given one, whichever component made them.</summary>
    /// <param name="after">Sequence of the last change that is known; 0 for all that are kept.</param>
    ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after);

    /// <summary>Returns the canonical runs from a height on, ascending.</summary>
    /// <param name="rankMin">With <see cref="TrustRank.Doubted"/>, unlinked blocks are included.</param>
    ValueTask<IReadOnlyList<BlockRun>> ReadRunsAsync(ulong first, TrustRank rankMin = TrustRank.Signed);

    /// <summary>Follows a block's parent links down through the canonical index.</summary>
    /// <param name="lowest">Stops at the parent of the block at this height. At most the block's own height.</param>
    /// <param name="rankMin">A lower rank ends the run. With <see cref="TrustRank.None"/>, rejected blocks are included.</param>
    /// <returns>The ancestor below the run, stored or not. Null if the block is not indexed with this rank.</returns>
    ValueTask<BlockId?> FindBelowAsync(BlockId block, ulong lowest, TrustRank rankMin);

    /// <summary>Returns a stored block, canonical or not; null if it is not stored.</summary>
    ValueTask<KnownBlock?> FindAsync(BlockId block);

    /// <summary>Returns a non-canonical block and its ancestors down to the canonical chain, the highest first.</summary>
    /// <param name="lowest">The lowest height to read.</param>
    /// <returns>A page at most, with the hashes of the parents; nothing if the block is not stored.</returns>
    ValueTask<IReadOnlyList<(BlockId Block, Hash32 Parent)>> ReadNonCanonicalAsync(BlockId block, ulong lowest);

    /// <summary>Makes stored blocks canonical in one commit. See <see cref="CanonicalSwitch"/>.</summary>
    /// <param name="blocks">Ascending, each the parent of the next.</param>
    /// <returns>
    /// Null on success. Otherwise nothing has changed, and this is the entry that outranks <see cref="TrustRank.Signed"/>, or one
    /// without a rank if a block was deleted.
    /// </returns>
    ValueTask<CanonicalEntry?> MakeCanonicalAsync(IReadOnlyList<BlockId> blocks);

    /// <summary>
    /// Caps the rank of unfinalized blocks. With <see cref="TrustRank.None"/> they are no longer canonical, and only
    /// <see cref="MakeCanonicalAsync"/> restores them.
    /// </summary>
    ValueTask LowerAsync(BlockRange heights, TrustRank rankMax);

    /// <summary>Raises the rank of a block and its ancestors, including those that are stored later.</summary>
    ValueTask RaiseAsync(Anchor anchor);
}
