using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Eth;

/// <summary>An inbound connection that has not completed its handshake.</summary>
internal sealed record PendingInbound(Stream Transport, UdpAddress From);

/// <summary>Limits pending inbound handshakes, so that a few hosts that never finish cannot block others. Thread-safe.</summary>
internal sealed class PendingInboundLimiter(int countMax)
{
    private readonly Lock _gate = new();
    private readonly List<PendingInbound> _present = [];   // from the oldest on

    /// <param name="evicted">The connection evicted for the new one, or null.</param>
    public bool TryAdd(PendingInbound pending, out PendingInbound? evicted)
    {
        evicted = null;
        lock (_gate)
        {
            if (_present.Count >= countMax)
            {
                PendingInbound[] largestSubnet = [.. _present.GroupBy(static s => s.From.Subnet).MaxBy(static g => g.Count())!];
                if (largestSubnet.Length <= 1 + _present.Count(s => s.From.Subnet == pending.From.Subnet)) return false;
                evicted = largestSubnet[0];
                _present.Remove(evicted);
            }

            _present.Add(pending);
            return true;
        }
    }

    public void Remove(PendingInbound pending)
    {
        lock (_gate) _present.Remove(pending);
    }
}
