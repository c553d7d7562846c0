using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Storing;

/// <summary>The verified blocks of one chain. Bound to (chain id, genesis hash) when it is opened.</summary>
/// <remarks>
/// Blocks are stored by hash; a canonical index maps a height to a hash and the rank that set it. What readers have is one chain:
/// two neighbours of rank <see cref="TrustRank.Signed"/> or higher link. An append adds to it and never changes it, as
/// <see cref="CanonicalAppendRules"/> says; <see cref="SetCanonicalAsync"/> goes over to another branch. Reads may run in parallel with the one
/// writer.
/// Infrastructure faults are exceptions; disk full is <see cref="StoreFullException"/>.
/// </remarks>
public interface IBlockStore : IAsyncDisposable
{
    /// <summary>Chain of this store.</summary>
    ulong ChainId { get; }

    /// <summary>Genesis hash of the chain.</summary>
    Hash32 GenesisHash { get; }

    /// <summary>The receipts of its blocks; null where none can be kept.</summary>
    IReceiptStore? Receipts => null;

    /// <summary>Appends in one commit. Idempotent. When it returns, everything is durable.</summary>
    /// <param name="items">At most a few hundred blocks; the caller groups them.</param>
    /// <param name="cancellationToken">Honoured before the commit begins, not within it.</param>
    /// <returns>One result per item, in order.</returns>
    ValueTask<IReadOnlyList<AppendResult>> AppendAsync(IReadOnlyList<AppendItem> items, CancellationToken cancellationToken);

    /// <summary>Raises the rank of stored canonical blocks that link to an anchor of higher rank.</summary>
    /// <param name="anchor">The anchor; nothing happens unless its block is stored and canonical.</param>
    /// <param name="first">Lowest height to touch.</param>
    ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken);

    /// <summary>Takes rank away: no canonical block of these heights has a higher one than this. What is finalized keeps its
    /// rank, and so does what only a caller vouches for.</summary>
    /// <remarks>Blocks whose rank becomes <see cref="TrustRank.None"/> are refused. They stay stored and count as absent for
    /// everybody. No later append of the same block and no anchor above gives them a rank again, since whoever writes it may not
    /// know yet. Only <see cref="SetCanonicalAsync"/> does.</remarks>
    /// <param name="rankMax">The highest rank that stays.</param>
    /// <param name="cancellationToken">Cancels between pages. The highest blocks come first.</param>
    ValueTask LowerRankAsync(BlockRange range, TrustRank rankMax, CancellationToken cancellationToken);

    /// <summary>Makes stored blocks canonical in one commit, in place of others of the same or a lower rank: the chain has left
    /// those, and what hung on them. <see cref="CanonicalSwitch"/> says what else follows.</summary>
    /// <param name="blocks">Stored blocks, ascending, each height once, at most a few thousand. One that is canonical already
    /// gets the rank if that is higher, also if it was refused.</param>
    /// <param name="rank">Rank of whoever says so. Never re-points a finalized height.</param>
    /// <param name="cancellationToken">Honoured before the commit begins.</param>
    /// <returns>False if a higher rank stands at one of the heights or a block is not stored. Nothing has changed then.</returns>
    ValueTask<bool> SetCanonicalAsync(IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken);

    /// <summary>Changes of what readers have, in their order: blocks that were replaced or taken away. The latest
    /// <see cref="StoredReorg.KeptMax"/> are kept.</summary>
    /// <param name="after">Sequence of the last one that is known; 0 for all.</param>
    ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken) => new([]);

    /// <summary>The canonical block of a height, or null.</summary>
    /// <param name="rankMin">A block below this rank counts as absent: what only a caller vouches for is not served.</param>
    ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken);

    /// <summary>The same, with the block's bytes in buffers of the caller if the store can do that.</summary>
    ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, BlockBufferScope buffers, CancellationToken cancellationToken) =>
        GetAsync(number, rankMin, cancellationToken);

    /// <summary>The block with a hash, canonical or not, or null.</summary>
    ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken);

    /// <summary>The canonical entry of a height, or null.</summary>
    ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken);

    /// <summary>The highest canonical block, or null where there is none.</summary>
    /// <param name="rankMin">Blocks below this rank count as absent.</param>
    ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken);

    /// <summary>Canonical blocks of <paramref name="range"/> in ascending order, ending at the first height that is absent,
    /// below <paramref name="rankMin"/> or not linked to the one before, after <paramref name="countMax"/> blocks, or when the
    /// wire bytes would pass
    /// <paramref name="bytesMax"/> (at least one is given).</summary>
    ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken);

    /// <summary>The same, with the blocks' bytes in buffers of the caller if the store can do that.</summary>
    ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, BlockBufferScope? buffers, CancellationToken cancellationToken) =>
        ReadAsync(range, rankMin, countMax, bytesMax, cancellationToken);

    /// <summary>Headers of canonical blocks from a height downwards, without reading the blocks. Ends at the first height that is
    /// absent or has no header beside it: blocks that an older version stored have none.</summary>
    /// <param name="rankMin">Blocks below this rank count as absent.</param>
    /// <param name="countMax">At most so many, 1 or more.</param>
    ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken) => new([]);

    /// <summary>Maximal hash-linked runs of canonical blocks that touch <paramref name="range"/>, ascending, clipped to
    /// it.</summary>
    /// <param name="rankMin">Blocks below this rank count as absent.</param>
    ValueTask<IReadOnlyList<BlockRun>> GetIslandsAsync(BlockRange range, TrustRank rankMin, CancellationToken cancellationToken);

    /// <summary>Number of stored blocks, canonical or not.</summary>
    ValueTask<long> CountAsync(CancellationToken cancellationToken);

    /// <summary>What the store holds, and how much more it can take. Costs the same for a chain of any length.</summary>
    ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken);

    /// <summary>The lowest height from which on all blocks together have at most so many bytes; 0 if nothing lies below it.
    /// Whoever deletes by size asks this: it says what is left.</summary>
    ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken);

    /// <summary>Deletes blocks below a height and gives their space back.</summary>
    /// <returns>Blocks deleted.</returns>
    ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken);
}
