using OpSync.Sync.Fetching;

namespace OpSync.Sync.Storing;

/// <summary>A verified block that is queued for the store.</summary>
/// <param name="Item">The block and its rank.</param>
/// <param name="Range">The range that receives the acknowledgment; null if no range requested the block.</param>
/// <param name="Lease">The block's budget lease, which the writer releases once the block is stored.</param>
/// <param name="Done">
/// Called with the result once it is durable, or with null if the store rejected the block. Must not block.
/// </param>
public sealed record StoreJob(
    ulong ChainId, AppendItem Item, RangeKey? Range, BudgetLease Lease, Action<AppendResult?>? Done = null);
