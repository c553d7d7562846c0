namespace OpSync.Grains.Documents;

/// <summary>Bounded waits for work that continues in the background.</summary>
internal static class BoundedWait
{
    /// <summary>Waits until the task ends, the timeout elapses or the token is canceled. Never throws.</summary>
    public static async Task WaitAtMostAsync(
        this Task task, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken = default) =>
        await task.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>
    /// Returns a task that completes on the calling grain's scheduler. A bounded wait for a signal with asynchronous
    /// continuations would otherwise resume through the thread pool, which the simulation cannot order.
    /// </summary>
    public static async Task OnGrainSchedulerAsync(this Task signal) => await signal;
}
