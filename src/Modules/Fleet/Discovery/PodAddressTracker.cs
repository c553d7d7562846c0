using System.Net;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Discovery;

/// <summary>Keeps a recreated pod at its new address while some DNS caches still return the previous one.</summary>
/// <remarks>Each change of address restarts the node, and a failing lookup would leave it at the previous address.</remarks>
internal sealed class PodAddressTracker
{
    /// <summary>Consecutive lookups after which the previous address applies again, as it may really be the newer one.</summary>
    private const int ReturnsMax = 3;

    private readonly Dictionary<string, Pod> _pods = [];

    /// <summary>Returns the result of a lookup, in which each cached address is replaced by the pod's newer one.</summary>
    /// <param name="now">Time since some start.</param>
    public Dictionary<string, IPAddress> Correct(IReadOnlyDictionary<string, IPAddress> resolved, TimeSpan now)
    {
        foreach (string old in _pods.Keys.Where(n => now - _pods[n].ResolvedAt >= DnsMembershipTracker.CacheTime).ToArray())
            _pods.Remove(old);

        HashSet<IPAddress> inUse = [.. resolved.Values];
        foreach ((string name, IPAddress address) in resolved)
        {
            Pod pod = _pods.GetValueOrDefault(name) ?? new Pod(address, Previous: null);
            int returns = address.Equals(pod.Previous) ? pod.Returns + 1 : 0;

            // If another pod has the newer address, this one was recreated again.
            bool isCached = returns is > 0 and < ReturnsMax && !inUse.Contains(pod.Address);
            pod = isCached || address.Equals(pod.Address) ? pod with { Returns = returns } : new Pod(address, pod.Address);
            _pods[name] = pod with { ResolvedAt = now };
        }

        return resolved.Keys.ToDictionary(static name => name, name => _pods[name].Address);
    }

    private sealed record Pod(IPAddress Address, IPAddress? Previous)
    {
        /// <summary>The number of consecutive lookups that have returned <see cref="Previous"/>.</summary>
        public int Returns { get; init; }

        public TimeSpan ResolvedAt { get; init; }
    }
}
