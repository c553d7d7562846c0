using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>An occupied peer slot.</summary>
/// <param name="IsBehind">Whether the peer is far behind; also true until it has sent its status.</param>
/// <param name="IdleFor">Time since the last block request on the connection.</param>
/// <param name="Host">The remote host of an inbound peer.</param>
internal readonly record struct OccupiedSlot(
    Hash32 Node, bool IsInbound, bool IsBehind, TimeSpan IdleFor, UInt128 Host = default);

/// <summary>The decision on a slot request.</summary>
/// <param name="Refusal">The reason for rejection, or null.</param>
/// <param name="Evicted">The peer to evict, or null.</param>
internal readonly record struct SlotDecision(EndCause? Refusal, Hash32? Evicted = null);

/// <summary>Decides whether a peer gets a slot. Stateless: the caller passes the occupied slots.</summary>
internal static class PeerSlotPolicy
{
    /// <param name="candidate">The candidate. It is assumed to be far behind until it has sent its status.</param>
    /// <param name="occupied">The occupied slots, excluding the candidate's own.</param>
    public static SlotDecision Decide(OccupiedSlot candidate, IReadOnlyCollection<OccupiedSlot> occupied, EthNodeOptions options)
    {
        if (occupied.Any(slot => slot.Node == candidate.Node)) return new SlotDecision(EndCause.Duplicate);
        OccupiedSlot[] competing = [.. occupied.Where(slot => slot.IsInbound == candidate.IsInbound)];
        OccupiedSlot[] sameHost = [.. competing.Where(slot => slot.Host == candidate.Host)];
        bool isHostFull = candidate.IsInbound && sameHost.Length >= options.InboundPerHostMax;
        if (isHostFull) competing = sameHost;   // a host at its limit can only evict its own peers
        bool isFree = !isHostFull && competing.Length < (candidate.IsInbound ? options.InboundMax : options.OutboundMax)
            && (!candidate.IsInbound || candidate.IsBehind
                || competing.Count(static slot => !slot.IsBehind) < options.InboundMax - options.InboundKeptForBehind);
        if (isFree) return default;

        // An up-to-date client cannot evict a client that is far behind.
        OccupiedSlot idlest = competing.Where(slot => candidate.IsBehind || !slot.IsBehind).DefaultIfEmpty()
            .MaxBy(static slot => slot.IdleFor);
        return idlest.IdleFor >= options.IdleAfter ? new SlotDecision(null, idlest.Node) : new SlotDecision(EndCause.NoPlace);
    }
}
