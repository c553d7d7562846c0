namespace OpSync.Client;

/// <summary>Exponential backoff within a time limit. The limit applies to each outage separately.</summary>
internal sealed class RetrySchedule(TimeSpan timeout, TimeProvider time)
{
    private static readonly TimeSpan DelayMin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan DelayMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromMinutes(1);

    private long? _failingSince;
    private TimeSpan _delay = DelayMin;

    /// <summary>Ends the outage.</summary>
    public void Reset()
    {
        _failingSince = null;
        _delay = DelayMin;
    }

    /// <summary>Returns the delay before the next attempt, or null to give up.</summary>
    public TimeSpan? NextDelay(OpSyncException error)
    {
        _failingSince ??= time.GetTimestamp();
        TimeSpan left = timeout == Timeout.InfiniteTimeSpan ? RetryAfterMax : timeout - time.GetElapsedTime(_failingSince.Value);
        if (!error.CanRetry || left <= TimeSpan.Zero) return null;

        TimeSpan wanted = error.RetryAfter > _delay ? error.RetryAfter.Value : _delay;
        _delay = Min(2 * _delay, DelayMax);
        return Min(wanted, Min(left, RetryAfterMax));
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}
