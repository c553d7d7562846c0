namespace OpSync.Gateway.Views;

/// <summary>Caches a value aggregated from grains per chain, refreshing it at most once per second.</summary>
internal sealed class PerChainCache<T>(Func<ulong, Task<T>> read, TimeProvider time)
{
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, (long At, Task<T> Value)> _last = [];   // the configured chains only

    /// <summary>Returns a chain's cached value. Failures are cached too.</summary>
    public Task<T> GetAsync(ulong chainId)
    {
        lock (_gate)
        {
            if (_last.TryGetValue(chainId, out (long At, Task<T> Value) last) && time.GetElapsedTime(last.At) < AgeMax)
                return last.Value;
            Task<T> value = read(chainId);
            _last[chainId] = (time.GetTimestamp(), value);
            return value;
        }
    }
}
