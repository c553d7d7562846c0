namespace OpSync.Model;

/// <summary>
/// Runs periodic work for the lifetime of a component. Failures are reported, and the work resumes on the next tick.
/// </summary>
/// <remarks>
/// In a hand-written loop, an unexpected exception would end the loop permanently while the process still appears healthy.
/// </remarks>
public static class Loop
{
    /// <summary>Runs the work immediately and then periodically.</summary>
    /// <param name="period">Interval between runs. If a run takes longer, the next one starts immediately.</param>
    /// <param name="time">The clock.</param>
    /// <param name="work">The work to run. It may be long-running and return only on failure.</param>
    /// <param name="onError">Receives each exception.</param>
    /// <param name="stop">Stops the loop.</param>
    public static async Task RunPeriodicAsync(
        TimeSpan period, TimeProvider time, Func<CancellationToken, Task> work, Action<Exception> onError, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            // A periodic timer would keep waking the process while long-running work waits.
            Task next = Task.Delay(period, time, stop);
            try
            {
                await work(stop).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!stop.IsCancellationRequested) onError(e);
            }

            await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
