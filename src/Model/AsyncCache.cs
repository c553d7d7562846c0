namespace OpSync.Model;

/// <summary>Caches the result of an asynchronous load. Concurrent callers share one load.</summary>
/// <remarks>Thread-safe. The load is started under a lock, so it must not block before its first await.</remarks>
public sealed class AsyncCache<T>(TimeProvider time)
{
    private readonly Lock _lock = new();
    private Task<T>? _current;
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

    /// <summary>Returns the cached result, and calls <paramref name="load"/> if there is none or it has expired.</summary>
    public Task<T> GetAsync(Func<Task<T>> load)
    {
        lock (_lock)
        {
            if (_current is null || IsExpired(_current))
            {
                _startedAt = time.GetTimestamp();
                _duration = TimeSpan.Zero;
                _current = DurationFactor > 0 ? MeasureAsync(load, _startedAt) : load();
            }

            return _current;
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
}
