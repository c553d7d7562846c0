using System.Net;

namespace OpSync.Sync.Nodes;

/// <summary>Keeps a recreated pod at its new address while DNS caches still return the previous one.</summary>
/// <remarks>Each change of address restarts the node, and a failing lookup would leave it at the previous address.</remarks>
public sealed class PodAddressTracker
{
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
            Pod pod = _pods.GetValueOrDefault(name) ?? new Pod(address, Previous: null, MovedAt: now);

            // If another pod has the newer address, this one was recreated again.
            bool isCached = address.Equals(pod.Previous) && now - pod.MovedAt < DnsMembershipTracker.CacheTime
                && !inUse.Contains(pod.Address);
            if (!isCached && !address.Equals(pod.Address)) pod = new Pod(address, pod.Address, now);
            _pods[name] = pod with { ResolvedAt = now };
        }

        return resolved.Keys.ToDictionary(static name => name, name => _pods[name].Address);
    }

    private sealed record Pod(IPAddress Address, IPAddress? Previous, TimeSpan MovedAt)
    {
        public TimeSpan ResolvedAt { get; init; }
    }
}
