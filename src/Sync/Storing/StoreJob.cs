using OpSync.Sync.Fetching;

namespace OpSync.Sync.Storing;

/// <summary>A proven block on its way to the store.</summary>
/// <param name="Item">The block and its rank.</param>
/// <param name="Range">Whom to acknowledge; null for a block that no range asked for.</param>
/// <param name="Lease">The bytes of the block. The writer gives them back once they are stored.</param>
/// <param name="Done">Hears what the store did, once it is durable; null if the store refused the block. Must return at
/// once.</param>
public sealed record StoreJob(
    ulong ChainId, AppendItem Item, RangeKey? Range, BudgetLease Lease, Action<AppendResult?>? Done = null);
