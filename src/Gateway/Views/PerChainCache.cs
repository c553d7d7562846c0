using System.Collections.Concurrent;

namespace OpSync.Gateway.Views;

/// <summary>One <see cref="AsyncCache{T}"/> per configured chain, for a value that is aggregated from grains.</summary>
internal sealed class PerChainCache<T>(Func<ulong, Task<T>> read, TimeProvider time)
{
    private readonly ConcurrentDictionary<ulong, AsyncCache<T>> _chains = new();

    /// <summary>Returns a chain's value. A call that hangs on a lost silo does not delay later callers.</summary>
    public Task<T> GetAsync(ulong chainId) =>
        _chains.GetOrAdd(chainId, static (_, clock) => new(clock) { ReplacesSlowLoads = true }, time)
            .GetAsync(() => read(chainId));
}
