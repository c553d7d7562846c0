using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>A rate with a burst, in one number. Not thread-safe.</summary>
internal struct GcraLimiter
{
    private long _theoreticalArrival;   // when all that was taken would be paid off at the steady rate

    public bool TryTake(TimeSpan now, int perSecond, int burst)
    {
        long interval = TimeSpan.TicksPerSecond / perSecond, nextArrival = Math.Max(_theoreticalArrival, now.Ticks) + interval;
        if (nextArrival - now.Ticks > burst * interval) return false;
        _theoreticalArrival = nextArrival;
        return true;
    }
}

/// <summary>How many packets each host may send. Not thread-safe.</summary>
/// <remarks>A fixed number of slots, chosen by a hash that differs in each process. Hosts that share a slot share its rate, and
/// nobody can make us remember more.</remarks>
internal sealed class PacketRateLimiter(int perSecond, int burst)
{
    private const int SlotCount = 1 << 14;

    private readonly GcraLimiter[] _slots = new GcraLimiter[SlotCount];

    public bool TryTake(UdpAddress sender, TimeSpan now) =>
        _slots[sender.Host.GetHashCode() & (SlotCount - 1)].TryTake(now, perSecond, burst);
}
