namespace OpSync.Silo.Fetching;

/// <summary>Counts pieces of work that are under way, so that somebody can wait for their end. Thread-safe.</summary>
internal sealed class PendingWorkCounter
{
    private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _count = 1;   // starts at 1 for the owner, who may begin work until the count is closed
    private int _closed;

    /// <summary>A piece begins.</summary>
    public void Begin() => Interlocked.Increment(ref _count);

    /// <summary>A piece has ended.</summary>
    public void End()
    {
        if (Interlocked.Decrement(ref _count) == 0) _done.TrySetResult();
    }

    /// <summary>Closes the count: from now on, only work that is under way may begin more. Idempotent.</summary>
    /// <returns>Completes when the last piece has ended.</returns>
    public Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _closed, 1) == 0) End();
        return _done.Task;
    }
}
