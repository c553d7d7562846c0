namespace OpSync.Silo.Fetching;

/// <summary>Counts operations in progress so that their completion can be awaited. Thread-safe.</summary>
internal sealed class PendingWorkCounter
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _count = 1;   // starts at 1 for the owner, who may begin work until the count is closed
    private int _closed;

    /// <summary>Records the start of an operation.</summary>
    public void Begin() => Interlocked.Increment(ref _count);

    /// <summary>Records the end of an operation.</summary>
    public void End()
    {
        if (Interlocked.Decrement(ref _count) == 0) _done.TrySetResult();
    }

    /// <summary>Closes the counter. After this, only operations in progress may start new ones. Idempotent.</summary>
    /// <returns>A task that completes when the last operation ends.</returns>
    public Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _closed, 1) == 0) End();
        return _done.Task;
    }
}
