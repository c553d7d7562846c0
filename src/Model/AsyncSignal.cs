namespace OpSync.Model;

/// <summary>A repeatable notification: each pulse wakes the current waiters, and later ones wait for the next pulse.</summary>
/// <remarks>Thread-safe. Read <see cref="Next"/> before checking the condition, so that no later change is missed.</remarks>
/// <param name="createSource">Determines where the waiters continue.</param>
public sealed class AsyncSignal(Func<TaskCompletionSource> createSource)
{
    private TaskCompletionSource _next = createSource();

    /// <summary>Creates a signal whose waiters never run inside <see cref="Pulse"/>, so its caller may hold a lock.</summary>
    public AsyncSignal()
        : this(static () => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously))
    {
    }

    /// <summary>Completes on the next pulse.</summary>
    public Task Next => Volatile.Read(ref _next).Task;

    /// <summary>Wakes all current waiters.</summary>
    public void Pulse() => Interlocked.Exchange(ref _next, createSource()).SetResult();
}
