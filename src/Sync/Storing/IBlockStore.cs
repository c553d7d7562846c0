using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Storing;

/// <summary>The verified blocks of one chain. Bound to (chain ID, genesis hash) when it is opened.</summary>
/// <remarks>
/// Blocks are stored by hash, and a canonical index maps each height to a hash and the rank that set it. Readers see a single
/// chain: adjacent blocks of rank <see cref="TrustRank.Signed"/> or higher always link. An append extends that chain but never
/// changes it (see <see cref="CanonicalAppendRules"/>); <see cref="SetCanonicalAsync"/> performs a reorg. Reads may run in
/// parallel with the single writer. Infrastructure faults throw; a full disk throws <see cref="StoreFullException"/>.
/// </remarks>
public interface IBlockStore : IAsyncDisposable
{
    /// <summary>Chain of this store.</summary>
    ulong ChainId { get; }

    /// <summary>Genesis hash of the chain.</summary>
    Hash32 GenesisHash { get; }

    /// <summary>The receipt store; null if this store does not support receipts.</summary>
    IReceiptStore? Receipts => null;

    /// <summary>Appends the blocks in one commit. Idempotent. All blocks are durable on return.</summary>
    /// <param name="items">At most a few hundred blocks; the caller batches them.</param>
    /// <param name="cancellationToken">Observed only before the commit begins.</param>
    /// <returns>One result per item, in order.</returns>
    ValueTask<IReadOnlyList<AppendResult>> AppendAsync(IReadOnlyList<AppendItem> items, CancellationToken cancellationToken);

    /// <summary>Raises the rank of stored canonical blocks that link to an anchor of higher rank.</summary>
    /// <param name="anchor">The anchor; nothing happens unless its block is stored and canonical.</param>
    /// <param name="first">Lowest height to touch.</param>
    ValueTask RaiseRankAsync(Anchor anchor, ulong first, CancellationToken cancellationToken);

    /// <summary>
    /// Caps the rank of the canonical blocks at these heights. Blocks of finalized rank or caller rank are not affected.
    /// </summary>
    /// <remarks>
    /// Blocks lowered to <see cref="TrustRank.None"/> are rejected: they stay stored but are treated as absent. Neither a later
    /// append nor an anchor above restores their rank, because that writer may be unaware of the rejection. Only
    /// <see cref="SetCanonicalAsync"/> does.
    /// </remarks>
    /// <param name="rankMax">The highest remaining rank.</param>
    /// <param name="cancellationToken">Cancels between batches. The highest blocks are processed first.</param>
    ValueTask LowerRankAsync(BlockRange range, TrustRank rankMax, CancellationToken cancellationToken);

    /// <summary>
    /// Makes stored blocks canonical in one commit. Blocks of the same or a lower rank at those heights are reorged out, with
    /// their descendants. See <see cref="CanonicalSwitch"/> for the other effects.
    /// </summary>
    /// <param name="blocks">
    /// Stored blocks, ascending, one per height, at most a few thousand. A block that is already canonical is raised to the given
    /// rank, even if it was rejected.
    /// </param>
    /// <param name="rank">Trust rank of the request. A finalized height is never replaced.</param>
    /// <param name="cancellationToken">Observed only before the commit begins.</param>
    /// <returns>False, with no changes, if one of the heights has a higher rank or a block is not stored.</returns>
    ValueTask<bool> SetCanonicalAsync(IReadOnlyList<BlockId> blocks, TrustRank rank, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the reorgs in order: canonical blocks that were replaced or removed. The latest <see cref="StoredReorg.KeptMax"/>
    /// are retained.
    /// </summary>
    /// <param name="after">Sequence number of the last known reorg; 0 for all.</param>
    ValueTask<IReadOnlyList<StoredReorg>> ReadChangesAsync(long after, CancellationToken cancellationToken) => new([]);

    /// <summary>Returns the canonical block at a height, or null.</summary>
    /// <param name="rankMin">A block below this rank is treated as absent, so that blocks of caller rank are not served.</param>
    ValueTask<StoredBlock?> GetAsync(ulong number, TrustRank rankMin, CancellationToken cancellationToken);

    /// <summary>Returns the canonical block at a height, using the caller's buffers if the store supports that.</summary>
    ValueTask<StoredBlock?> GetAsync(
        ulong number, TrustRank rankMin, BlockBufferScope buffers, CancellationToken cancellationToken) =>
        GetAsync(number, rankMin, cancellationToken);

    /// <summary>The block with a hash, canonical or not, or null.</summary>
    ValueTask<StoredBlock?> GetAsync(Hash32 hash, CancellationToken cancellationToken);

    /// <summary>The canonical entry of a height, or null.</summary>
    ValueTask<CanonicalEntry?> GetCanonicalAsync(ulong number, CancellationToken cancellationToken);

    /// <summary>Returns the canonical entries that exist at a few distinct heights, in any order.</summary>
    async ValueTask<IReadOnlyList<CanonicalEntry>> GetCanonicalEntriesAsync(
        IReadOnlyList<ulong> numbers, CancellationToken cancellationToken)
    {
        List<CanonicalEntry> entries = [];
        foreach (ulong number in numbers)
        {
            if (await GetCanonicalAsync(number, cancellationToken) is { } entry) entries.Add(entry);
        }

        return entries;
    }

    /// <summary>The highest canonical block, or null where there is none.</summary>
    /// <param name="rankMin">Blocks below this rank count as absent.</param>
    ValueTask<BlockId?> GetHeadAsync(TrustRank rankMin, CancellationToken cancellationToken);

    /// <summary>Canonical blocks of <paramref name="range"/> in ascending order, ending at the first height that is absent,
    /// below <paramref name="rankMin"/> or not linked to the one before, after <paramref name="countMax"/> blocks, or when the
    /// wire bytes would pass
    /// <paramref name="bytesMax"/> (at least one is given).</summary>
    ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax, CancellationToken cancellationToken);

    /// <summary>Reads canonical blocks like the other overload, using the caller's buffers if the store supports that.</summary>
    ValueTask<IReadOnlyList<StoredBlock>> ReadAsync(
        BlockRange range, TrustRank rankMin, int countMax, long bytesMax,
        BlockBufferScope? buffers, CancellationToken cancellationToken) =>
        ReadAsync(range, rankMin, countMax, bytesMax, cancellationToken);

    /// <summary>
    /// Returns the canonical blocks of a short range without their payloads, ending at the first height that is absent, below
    /// <paramref name="rankMin"/> or not linked to the one before.
    /// </summary>
    async ValueTask<IReadOnlyList<BlockLink>> ReadLinksAsync(
        BlockRange range, TrustRank rankMin, CancellationToken cancellationToken)
    {
        IReadOnlyList<StoredBlock> blocks = await ReadAsync(range, rankMin, int.MaxValue, long.MaxValue, cancellationToken);
        return [.. blocks.Select(static b => b.Link)];
    }

    /// <summary>
    /// Returns the hashes of a block's ancestors, canonical or not, from its parent downward. They end with the first one that is
    /// not stored, and are empty if the block itself is not.
    /// </summary>
    /// <param name="countMax">Maximum number of hashes, at least 1.</param>
    async ValueTask<IReadOnlyList<Hash32>> ReadAncestorsAsync(BlockId block, int countMax, CancellationToken cancellationToken)
    {
        List<Hash32> ancestors = [];
        while (ancestors.Count < countMax && block.Number > 0
            && await GetAsync(block.Hash, cancellationToken) is { } stored && stored.Id == block)
        {
            ancestors.Add(stored.ParentHash);
            block = new BlockId(block.Number - 1, stored.ParentHash);
        }

        return ancestors;
    }

    /// <summary>
    /// Reads canonical headers from a height downwards, without reading the blocks. Stops at the first height that is absent or
    /// has no stored header; blocks stored by older versions have none.
    /// </summary>
    /// <param name="rankMin">Blocks below this rank are treated as absent.</param>
    /// <param name="countMax">Maximum number of headers, at least 1.</param>
    ValueTask<IReadOnlyList<StoredHeader>> ReadHeadersAsync(
        ulong from, TrustRank rankMin, int countMax, CancellationToken cancellationToken) => new([]);

    /// <summary>Maximal hash-linked runs of canonical blocks that touch <paramref name="range"/>, ascending, clipped to
    /// it.</summary>
    /// <param name="rankMin">Blocks below this rank count as absent.</param>
    ValueTask<IReadOnlyList<BlockRun>> GetRunsAsync(BlockRange range, TrustRank rankMin, CancellationToken cancellationToken);

    /// <summary>Number of stored blocks, canonical or not.</summary>
    ValueTask<long> CountAsync(CancellationToken cancellationToken);

    /// <summary>Returns the store's usage and free space. The cost is independent of the chain's length.</summary>
    ValueTask<StoreUsage> GetUsageAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Returns why callers' fetches must wait, if the remaining disk space is reserved for the tip. Returns null if there is
    /// more, or if the store does not know its free space.
    /// </summary>
    ValueTask<string?> CheckCallerSpaceAsync(CancellationToken cancellationToken) => default;

    /// <summary>
    /// Returns the lowest height from which the stored blocks total at most the given bytes; 0 if no block is below it.
    /// Size-based pruning uses this to decide what to retain.
    /// </summary>
    ValueTask<ulong> FindCutAsync(long bytes, CancellationToken cancellationToken);

    /// <summary>Deletes the blocks below a height and reclaims their space.</summary>
    /// <returns>Number of blocks deleted.</returns>
    ValueTask<long> PruneBelowAsync(ulong number, CancellationToken cancellationToken);
}
