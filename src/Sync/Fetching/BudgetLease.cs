namespace OpSync.Sync.Fetching;

/// <summary>Bytes that were taken from the byte budget, with the buffer they are in. Whoever has them last disposes this, which
/// gives both back.</summary>
/// <remarks>One owner at a time uses it. Only <see cref="TryMove"/> and <see cref="TryReturn"/> may meet: of those who try, one
/// has the bytes.</remarks>
/// <param name="urgent">True if they may be of the reserve.</param>
/// <param name="buffer">The buffer, or null if nobody wants it back.</param>
public sealed class BudgetLease(IByteBudget budget, bool urgent, IDisposable? buffer = null) : IDisposable
{
    private int _isReleased;

    /// <summary>How many there are.</summary>
    public long Count { get; private set; }

    /// <summary>Takes bytes if there is room at once; null if there is none.</summary>
    public static BudgetLease? TryTake(IByteBudget budget, long count, bool urgent)
    {
        BudgetLease lease = new(budget, urgent);
        return lease.TryGrow(count) ? lease : null;
    }

    /// <summary>Takes more bytes, if there is room at once.</summary>
    public bool TryGrow(long more)
    {
        if (!budget.TryTake(more, urgent)) return false;
        Count += more;
        return true;
    }

    /// <summary>Adds bytes for which somebody has waited at the budget.</summary>
    public void Add(long taken) => Count += taken;

    /// <summary>Gives back what is too much, or takes what is missing.</summary>
    /// <returns>False if there is no room.</returns>
    public bool TrySet(long count)
    {
        if (count > Count) return TryGrow(count - Count);
        budget.Return(Count - count, urgent);
        Count = count;
        return true;
    }

    /// <summary>Parts some of the bytes from the others. They have an owner of their own from now on.</summary>
    public BudgetLease Split(long count, IDisposable? buffer = null)
    {
        Count -= count;
        return new BudgetLease(budget, urgent, buffer) { Count = count };
    }

    /// <summary>Takes the bytes over.</summary>
    /// <returns>The bytes; null if somebody has taken them over before, or given them back.</returns>
    public BudgetLease? TryMove() =>
        Interlocked.Exchange(ref _isReleased, 1) == 0 ? new BudgetLease(budget, urgent, buffer) { Count = Count } : null;

    /// <summary>Gives the bytes and the buffer back.</summary>
    /// <returns>False if somebody has taken them over, or given them back before.</returns>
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
