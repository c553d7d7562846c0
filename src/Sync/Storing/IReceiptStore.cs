using OpSync.Codec.Primitives;

namespace OpSync.Sync.Storing;

/// <summary>
/// Stores the receipts of a chain's blocks. Receipts are verified against the block header, so lost or deleted ones can be
/// fetched again.
/// </summary>
/// <remarks>Thread-safe. <see cref="IBlockStore.PruneBelowAsync"/> deletes receipts together with their blocks.</remarks>
public interface IReceiptStore
{
    /// <summary>
    /// Stores the receipts of stored blocks, skipping those already present. If disk space is low, it is left for blocks and
    /// nothing is stored.
    /// </summary>
    /// <param name="items">At most a few hundred.</param>
    /// <param name="head">The chain's current height: see <see cref="DeleteAsync"/>.</param>
    ValueTask AppendAsync(IReadOnlyList<StoredReceipts> items, ulong head, CancellationToken cancellationToken);

    /// <summary>Reads the receipts of blocks.</summary>
    /// <param name="bytesMax">Maximum total size of the lists. The first list is returned regardless of its size.</param>
    /// <returns>One list per block: null if there is none, or empty if it would exceed the size limit.</returns>
    ValueTask<IReadOnlyList<byte[]?>> ReadAsync(
        IReadOnlyList<BlockId> blocks, long bytesMax, CancellationToken cancellationToken);

    /// <summary>Returns the highest blocks that may contain a transaction, matched by a prefix of its hash.</summary>
    ValueTask<IReadOnlyList<BlockId>> FindAsync(Hash32 transaction, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes receipts by block height and by the chain's height when they were fetched, so that old receipts fetched on demand
    /// are retained as long as new ones.
    /// </summary>
    ValueTask DeleteAsync(ulong blocksBelow, ulong fetchedBelow, CancellationToken cancellationToken);

    /// <summary>Bytes that the receipts from a height on take.</summary>
    ValueTask<long> SizeFromAsync(ulong number, CancellationToken cancellationToken);
}

/// <summary>The receipts of a stored block.</summary>
/// <param name="List">As <see cref="Codec.Receipts.ReceiptList"/> writes them.</param>
/// <param name="Transactions">The hashes of the block's transactions, by which it is found.</param>
public sealed record StoredReceipts(BlockId Block, ReadOnlyMemory<byte> List, IReadOnlyList<Hash32> Transactions);
