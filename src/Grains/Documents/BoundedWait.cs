namespace OpSync.Grains.Documents;

/// <summary>Bounded waits for work that continues in the background.</summary>
internal static class BoundedWait
{
    /// <summary>Waits until the task ends, the timeout elapses or the token is canceled. Never throws.</summary>
    public static async Task WaitAtMostAsync(
        this Task task, TimeSpan timeout, TimeProvider time, CancellationToken cancellationToken = default) =>
        await task.WaitAsync(timeout, time, cancellationToken).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
}
