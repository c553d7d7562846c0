namespace OpSync.Gateway.Views;

/// <summary>
/// Caches a value and refreshes it at most once per second. If a refresh is slow or fails, returns the previous value.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class StaleTolerantCache<T>(Func<Task<T>> fetch, TimeProvider time)
{
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(1), StaleFallbackDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private Task<T>? _current;
    private Task<T>? _previous;
    private long _at;

    public async Task<T> GetAsync()
    {
        Task<T> current;
        Task<T>? previous;
        lock (_lock)
        {
            if (_current is null || (_current.IsCompleted && time.GetElapsedTime(_at) >= AgeMax))
            {
                if (_current is { IsCompletedSuccessfully: true }) _previous = _current;
                (_current, _at) = (fetch(), time.GetTimestamp());
            }

            (current, previous) = (_current, _previous);
        }

        Task late = current;
        if (previous is not null)
            await late.WaitAsync(StaleFallbackDelay, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return await (current.IsCompletedSuccessfully ? current : previous ?? current);
    }
}
