namespace OpSync.Sync.Fetching;

/// <summary>
/// A lease on bytes of the byte budget, together with the buffer that holds them. The last owner disposes it, which releases
/// both.
/// </summary>
/// <remarks>
/// Used by one owner at a time. Only <see cref="TryMove"/> and <see cref="TryReturn"/> may race, and exactly one caller wins.
/// </remarks>
/// <param name="urgent">True if the bytes may come from the urgent reserve.</param>
/// <param name="buffer">The buffer, or null if it need not be released.</param>
public sealed class BudgetLease(IByteBudget budget, bool urgent, IDisposable? buffer = null) : IDisposable
{
    private int _isReleased;

    /// <summary>Number of bytes leased.</summary>
    public long Count { get; private set; }

    /// <summary>Leases the bytes if they are available immediately; otherwise returns null.</summary>
    public static BudgetLease? TryTake(IByteBudget budget, long count, bool urgent)
    {
        BudgetLease lease = new(budget, urgent);
        return lease.TryGrow(count) ? lease : null;
    }

    /// <summary>Extends the lease if the bytes are available immediately.</summary>
    public bool TryGrow(long more)
    {
        if (!budget.TryTake(more, urgent)) return false;
        Count += more;
        return true;
    }

    /// <summary>Adds bytes that the caller has already reserved from the budget.</summary>
    public void Add(long taken) => Count += taken;

    /// <summary>Resizes the lease, releasing or reserving the difference.</summary>
    /// <returns>False if the budget has no capacity.</returns>
    public bool TrySet(long count)
    {
        if (count > Count) return TryGrow(count - Count);
        budget.Return(Count - count, urgent);
        Count = count;
        return true;
    }

    /// <summary>Splits off some of the bytes into a separate lease.</summary>
    public BudgetLease Split(long count, IDisposable? buffer = null)
    {
        Count -= count;
        return new BudgetLease(budget, urgent, buffer) { Count = count };
    }

    /// <summary>Transfers ownership to a new lease.</summary>
    /// <returns>The new lease; null if this one was already transferred or released.</returns>
    public BudgetLease? TryMove() =>
        Interlocked.Exchange(ref _isReleased, 1) == 0 ? new BudgetLease(budget, urgent, buffer) { Count = Count } : null;

    /// <summary>Releases the bytes and the buffer.</summary>
    /// <returns>False if the lease was already transferred or released.</returns>
    public bool TryReturn()
    {
        if (Interlocked.Exchange(ref _isReleased, 1) != 0) return false;
        budget.Return(Count, urgent);
        buffer?.Dispose();
        return true;
    }

    /// <summary>The same as <see cref="TryReturn"/>. Idempotent.</summary>
    public void Dispose() => TryReturn();
}
