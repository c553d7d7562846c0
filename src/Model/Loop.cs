namespace OpSync.Model;

/// <summary>Work that must go on for as long as its part is there: what fails is told, and it goes on after a pause.</summary>
/// <remarks>An exception that nobody thought of would end a loop of one's own for good, and everything else would look
/// well.</remarks>
public static class Loop
{
    /// <summary>Does something at once, and again and again.</summary>
    /// <param name="period">The time from one to the next. Where one takes longer, the next follows at once.</param>
    /// <param name="time">The clock.</param>
    /// <param name="work">What is done. It may go on by itself: then it only comes back when it has failed.</param>
    /// <param name="onError">Takes what went wrong.</param>
    /// <param name="stop">Ends it.</param>
    public static async Task RunPeriodicAsync(
        TimeSpan period, TimeProvider time, Func<CancellationToken, Task> work, Action<Exception> onError, CancellationToken stop)
    {
        using PeriodicTimer timer = new(period, time);
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await work(stop).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                if (!stop.IsCancellationRequested) onError(e);
            }

            Task next = timer.WaitForNextTickAsync(stop).AsTask();
            await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
