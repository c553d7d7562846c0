using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Rate limiter with burst that stores a single timestamp (generic cell rate algorithm). Not thread-safe.</summary>
internal struct GcraLimiter
{
    private long _theoreticalArrival;   // when the bucket would be full again at the sustained rate

    public bool TryTake(TimeSpan now, int perSecond, int burst)
    {
        long interval = TimeSpan.TicksPerSecond / perSecond;
        long nextArrival = Math.Max(_theoreticalArrival, now.Ticks) + interval;
        if (nextArrival - now.Ticks > burst * interval) return false;
        _theoreticalArrival = nextArrival;
        return true;
    }
}

/// <summary>Per-host packet rate limiter. Not thread-safe.</summary>
/// <remarks>
/// Uses a fixed number of slots, selected by a per-process randomized hash. Hosts in the same slot share its rate, and memory use
/// is constant.
/// </remarks>
internal sealed class PacketRateLimiter(int perSecond, int burst)
{
    private const int SlotCount = 1 << 14;

    private readonly GcraLimiter[] _slots = new GcraLimiter[SlotCount];

    public bool TryTake(UdpAddress sender, TimeSpan now) =>
        _slots[sender.Host.GetHashCode() & (SlotCount - 1)].TryTake(now, perSecond, burst);
}
