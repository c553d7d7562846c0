using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Per-host packet rate limiter. Not thread-safe.</summary>
/// <remarks>
/// Uses a fixed number of slots, selected by a per-process randomized hash. Hosts in the same slot share its rate, and memory use
/// is constant.
/// </remarks>
internal sealed class PacketRateLimiter(int perSecond, int burst)
{
    private const int SlotCount = 1 << 14;

    private readonly GcraLimiter[] _slots = [.. Enumerable.Repeat(new GcraLimiter(burst, perSecond), SlotCount)];

    public bool TryTake(UdpAddress sender, TimeSpan now) =>
        _slots[sender.Host.GetHashCode() & (SlotCount - 1)].TryTake(now);
}
