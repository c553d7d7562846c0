using System.Net;
using OpSync.Codec.Primitives;

namespace OpSync.Libp2p.Swarms;

/// <summary>
/// Rate-limits inbound handshakes, the most expensive work that an unauthenticated peer can trigger. Not thread-safe.
/// </summary>
internal sealed class HandshakeRateLimiter(SwarmOptions options, TimeProvider time)
{
    /// <summary>Maximum number of subnets in each of two generations. When the newer is full, the older is dropped.</summary>
    private const int SubnetsMax = 4_096;

    private sealed class Rate(SwarmOptions options, TimeProvider time)
    {
        private GcraLimiter _meter = new(options.HandshakeBurstPerSubnet, options.HandshakeRatePerSubnet);

        public bool TryTake() => _meter.TryTake(time);
    }

    private GcraLimiter _all = new(options.HandshakeBurst, options.HandshakeRate);
    private Dictionary<IPAddress, Rate> _young = [];
    private Dictionary<IPAddress, Rate> _old = [];

    /// <summary>Returns null if a handshake may start, or the name of the exceeded limit.</summary>
    public string? TryTake(IPAddress subnet)
    {
        if (!_young.TryGetValue(subnet, out Rate? rate))
        {
            if (!_old.TryGetValue(subnet, out rate))
                rate = new Rate(options, time);
            if (_young.Count >= SubnetsMax)
            {
                _old = _young;
                _young = [];
            }

            _young.Add(subnet, rate);
        }
        if (!rate.TryTake())
            return nameof(options.HandshakeRatePerSubnet);
        return _all.TryTake(time) ? null : nameof(options.HandshakeRate);
    }
}
