using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Heads.ForkChoice;

/// <summary>What a <see cref="HeadReconciler"/> asks of the blocks of one chain, and what it changes there.</summary>
/// <remarks>
/// <code>
/// readers have   ====|====|====H        ReadRunsAsync     which runs they have, from a height on
/// stored beside       \===|===|===B     FindBelowAsync    where the run of a block ends below, in one step
///                                       ReadHiddenAsync   the blocks of such a run, a page at a time
///                                       FindAsync         a single block, and whether users sent anything in it
/// </code>
/// Each read answers one question with one query, since others write in between. None of them walks the chain: a run costs
/// the same however long it is. Where the store is away, all of them throw, and the look ends.
/// </remarks>
public interface IHeadStore
{
    /// <summary>What readers lost since a change, whoever took it from them.</summary>
    /// <param name="after">Sequence of the last change that is known; 0 for all that are kept.</param>
    ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after);

    /// <summary>The blocks that readers have from a height on, as runs of linked blocks, ascending.</summary>
    /// <param name="rankMin">With <see cref="TrustRank.Doubted"/>, those count too that do not link to what readers have.</param>
    ValueTask<IReadOnlyList<BlockRun>> ReadRunsAsync(ulong first, TrustRank rankMin = TrustRank.Signed);

    /// <summary>Follows the links of a block downwards, within the blocks that hold their heights.</summary>
    /// <param name="lowest">Goes no further down than to the parent of this height's block. At most the block's own.</param>
    /// <param name="rankMin">Blocks below this rank end the run: with <see cref="TrustRank.Signed"/> it is what readers have,
    /// with <see cref="TrustRank.None"/> refused blocks count too.</param>
    /// <returns>The block below the run, stored or not: an ancestor for ever. Null if the block does not hold its height with
    /// this rank.</returns>
    ValueTask<BlockId?> FindBelowAsync(BlockId block, ulong lowest, TrustRank rankMin);

    /// <summary>A stored block, whether readers have it or not; null if it is not stored.</summary>
    ValueTask<KnownBlock?> FindAsync(BlockId block);

    /// <summary>A stored block that readers do not have, and those below it up to what they have, the highest first, each the
    /// parent of the one before. The index is read and no block, as far as they hold their heights.</summary>
    /// <param name="lowest">Goes no further down.</param>
    /// <returns>A page at most, with the hashes of the parents; nothing if the block is not stored.</returns>
    ValueTask<IReadOnlyList<(BlockId Block, Hash32 Parent)>> ReadNonCanonicalAsync(BlockId block, ulong lowest);

    /// <summary>Gives stored blocks to readers, in place of others, in one commit. See <see cref="CanonicalSwitch"/>.</summary>
    /// <param name="blocks">Ascending, each the parent of the next.</param>
    /// <returns>Null if it is done. Otherwise nothing has changed, and this is what stands in the way: a block with a higher
    /// rank than <see cref="TrustRank.Signed"/>, or with none if one of the blocks has gone.</returns>
    ValueTask<CanonicalEntry?> MakeCanonicalAsync(IReadOnlyList<BlockId> blocks);

    /// <summary>No block of these heights has a higher rank than this, but for final ones. With <see cref="TrustRank.None"/>,
    /// readers lose them, and only <see cref="MakeCanonicalAsync"/> gives them back.</summary>
    ValueTask LowerAsync(BlockRange heights, TrustRank rankMax);

    /// <summary>What readers have of a block and its ancestors gets a rank, now or when it comes.</summary>
    ValueTask RaiseAsync(Anchor anchor);
}
