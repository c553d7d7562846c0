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
    ulong ChainId, AppendItem Item, RangeKey? Range, BudgetLease Lease, Action<AppendResult?>? Done = null)
{
    /// <summary>Returns the ranges that receive the acknowledgment of this job's block.</summary>
    /// <param name="waiting">All ranges that waited for the block.</param>
    /// <remarks>A conflict may not apply at another range's rank, so such a range repeats its promotion instead.</remarks>
    public IEnumerable<RangeKey> FindRecipients(AppendResult result, RangeKey[] waiting)
    {
        if (waiting is [var only] && only == Range) return waiting;
        RangeKey[] own = Range is { } range ? [range] : [];
        return result.Conflict is null ? own.Union(waiting) : own;
    }
}
