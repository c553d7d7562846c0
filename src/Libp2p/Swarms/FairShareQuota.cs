using System.Net;

namespace OpSync.Libp2p.Swarms;

/// <summary>
/// Shares a bounded quota fairly: a subnet gets at most a quarter of the free capacity, and a host at most half of its subnet's
/// remaining share. The last eighth is reserved for addresses that hold nothing, so greedy peers cannot starve new ones. Such an
/// address gets its first request as long as it fits. Thread-safe.
/// </summary>
public sealed class FairShareQuota(long capacity)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, long> _byHost = [];     // both bounded by the outstanding reservations
    private readonly Dictionary<IPAddress, long> _bySubnet = [];
    private long _used;

    public long Capacity => capacity;

    public long Used => Volatile.Read(ref _used);

    /// <summary>Reserves an amount for an address. Release it with <see cref="Return"/>.</summary>
    public bool TryTake(IPAddress address, long amount)
    {
        IPAddress host = AddressScope.Host(address);
        IPAddress subnet = AddressScope.Subnet(address);
        lock (_gate)
        {
            long bySubnet = _bySubnet.GetValueOrDefault(subnet);
            long byHost = _byHost.GetValueOrDefault(host);
            long subnetMax = (capacity - _used - (capacity / 8)) / 4;
            if (_used + amount > capacity
                || (bySubnet > 0 && bySubnet + amount > subnetMax)
                || (byHost > 0 && byHost + amount > (subnetMax - bySubnet) / 2))
            {
                return false;
            }
            _byHost[host] = byHost + amount;
            _bySubnet[subnet] = bySubnet + amount;
            _used += amount;
            return true;
        }
    }

    public void Return(IPAddress address, long amount)
    {
        lock (_gate)
        {
            Decrease(_byHost, AddressScope.Host(address), amount);
            Decrease(_bySubnet, AddressScope.Subnet(address), amount);
            _used -= amount;
        }
    }

    private static void Decrease(Dictionary<IPAddress, long> amounts, IPAddress key, long amount)
    {
        if ((amounts[key] -= amount) == 0)
            amounts.Remove(key);
    }
}
