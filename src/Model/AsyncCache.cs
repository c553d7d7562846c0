namespace OpSync.Model;

/// <summary>Caches the result of an asynchronous load. Concurrent callers share one load.</summary>
/// <remarks>Thread-safe. The load is started under a lock, so it must not block before its first await.</remarks>
public sealed class AsyncCache<T>(TimeProvider time)
{
    private readonly Lock _lock = new();
    private Task<T>? _current;
    private Task<T>? _lastSuccess;
    private long _startedAt;
    private TimeSpan _duration;

    /// <summary>Time from the start of a load for which its result is reused.</summary>
    public TimeSpan AgeMax { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>A result is also reused for this multiple of the load's duration, which limits the cost of slow loads.</summary>
    public int DurationFactor { get; init; }

    /// <summary>If false, the call after a failed load starts a new one immediately.</summary>
    public bool CachesFailures { get; init; } = true;

    /// <summary>If true, a load that is still running at <see cref="AgeMax"/> is not shared with later callers.</summary>
    public bool ReplacesSlowLoads { get; init; }

    /// <summary>If set, callers get the last successful result when a load fails or takes longer than this.</summary>
    public TimeSpan? StaleAfter { get; init; }

    /// <summary>Returns the cached result, and calls <paramref name="load"/> if there is none or it has expired.</summary>
    public Task<T> GetAsync(Func<Task<T>> load)
    {
        lock (_lock)
        {
            if (_current is null || IsExpired(_current))
            {
                if (StaleAfter is not null && _current is { IsCompletedSuccessfully: true }) _lastSuccess = _current;
                _startedAt = time.GetTimestamp();
                _duration = TimeSpan.Zero;
                _current = DurationFactor > 0 ? MeasureAsync(load, _startedAt) : load();
            }

            return StaleAfter is { } timeout && _lastSuccess is { } stale ? OrStaleAsync(_current, stale, timeout) : _current;
        }
    }

    private bool IsExpired(Task<T> load)
    {
        TimeSpan age = time.GetElapsedTime(_startedAt);
        if (!load.IsCompleted) return ReplacesSlowLoads && age >= AgeMax;
        return (!load.IsCompletedSuccessfully && !CachesFailures) || (age >= AgeMax && age >= _duration * DurationFactor);
    }

    private async Task<T> MeasureAsync(Func<Task<T>> load, long startedAt)
    {
        T result = await load().ConfigureAwait(false);
        lock (_lock) _duration = time.GetElapsedTime(startedAt);
        return result;
    }

    private async Task<T> OrStaleAsync(Task<T> current, Task<T> stale, TimeSpan timeout)
    {
        await ((Task)current).WaitAsync(timeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await (current.IsCompletedSuccessfully ? current : stale).ConfigureAwait(false);
    }
}
