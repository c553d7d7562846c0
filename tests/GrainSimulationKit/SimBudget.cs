using OpSync.Sync.Fetching;

namespace OpSync.GrainSimulationKit;

/// <summary>The production byte budget in virtual time.</summary>
/// <remarks>
/// The budget resumes its waiters on other threads. Its counter shows immediately how much was granted, so each call here blocks
/// until exactly those waiters have resumed. This keeps runs deterministic.
/// </remarks>
internal sealed class SimBudget(long capacity, EventScheduler scheduler) : IByteBudget
{
    private readonly ByteBudget _budget = new(capacity);
    private readonly List<Waiter> _waiters = [];

    public Guid Id => _budget.Id;

    public long Used => _budget.Used;

    public long Capacity => _budget.Capacity;

    /// <summary>Peak number of reserved bytes.</summary>
    public long Peak { get; private set; }

    /// <summary>Reserves bytes if they are available.</summary>
    public bool TryTake(long bytes, bool urgent)
    {
        bool taken = _budget.TryTake(bytes, urgent);
        Note();
        return taken;
    }

    /// <summary>Reserves bytes, waiting if necessary.</summary>
    /// <param name="bytes">Number of bytes.</param>
    /// <param name="urgent">Whether the request may use the reserve.</param>
    /// <param name="priority">The range's priority.</param>
    /// <param name="timeout">Timeout for the wait.</param>
    /// <param name="done">Called with whether the bytes were reserved; immediately if they are available.</param>
    /// <returns>An action that cancels the wait, or null if no wait was needed.</returns>
    public Action? Take(long bytes, bool urgent, int priority, TimeSpan timeout, Action<bool> done)
    {
        if (TryTake(bytes, urgent))
        {
            done(true);
            return null;
        }

        // A request that outranks all waiters may be granted immediately.
        CancellationTokenSource source = new();
        long before = _budget.Used;
        Waiter waiter = new(bytes, _budget.TakeAsync(bytes, urgent, priority, source.Token).AsTask(), source, done);
        _waiters.Add(waiter);
        Settle(_budget.Used - before);
        scheduler.After(timeout, () => GiveUp(waiter));
        return () => GiveUp(waiter);
    }

    ValueTask IByteBudget.TakeAsync(long bytes, bool urgent, int priority, CancellationToken cancellationToken) =>
        throw new NotSupportedException("No grain waits for memory.");

    /// <summary>Releases bytes.</summary>
    public void Return(long bytes, bool urgent)
    {
        long before = _budget.Used;
        _budget.Return(bytes, urgent);
        Settle(_budget.Used - (before - bytes));
    }

    private void GiveUp(Waiter waiter)
    {
        if (!_waiters.Remove(waiter)) return;
        long before = _budget.Used;
        waiter.Source.Cancel();
        SpinWait.SpinUntil(() => waiter.Task.IsCompleted);
        Settle(_budget.Used - before);
        waiter.Done(false);
    }

    private void Settle(long granted)
    {
        Note();
        if (granted == 0) return;
        SpinWait.SpinUntil(() => _waiters.Sum(w => w.Task.IsCompleted ? w.Bytes : 0) == granted);
        Waiter[] done = [.. _waiters.Where(w => w.Task.IsCompleted)];
        _waiters.RemoveAll(w => w.Task.IsCompleted);

        // Run the callbacks as separate events to avoid reentrancy.
        foreach (Waiter waiter in done) scheduler.After(TimeSpan.Zero, () => waiter.Done(true));
    }

    private void Note()
    {
        if (_budget.Used > Peak) Peak = _budget.Used;
    }

    private sealed record Waiter(long Bytes, Task Task, CancellationTokenSource Source, Action<bool> Done);
}
