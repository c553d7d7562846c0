using OpSync.Codec.Primitives;
using OpSync.Devp2p.Rlpx;

namespace OpSync.Devp2p.Eth;

/// <summary>A place that is taken.</summary>
/// <param name="IsBehind">Whether it lacks many blocks; true also while it has not said what it has.</param>
/// <param name="IdleFor">Time since blocks were asked for on the connection.</param>
/// <param name="Host">Where it dialled us from.</param>
internal readonly record struct OccupiedSlot(Hash32 Node, bool IsInbound, bool IsBehind, TimeSpan IdleFor, UInt128 Host = default);

/// <summary>What a newcomer is told.</summary>
/// <param name="Refusal">Why it gets no place, or null.</param>
/// <param name="Evicted">Who loses the place that it gets.</param>
internal readonly record struct SlotDecision(EndCause? Refusal, Hash32? Evicted = null);

/// <summary>Decides who gets a place. Pure: the caller says who is there.</summary>
internal static class PeerSlotPolicy
{
    /// <param name="candidate">Who asks for a place. Until it says what it has, it may be one of those that lack many
    /// blocks.</param>
    /// <param name="occupied">The places that are taken, without its own.</param>
    public static SlotDecision Decide(OccupiedSlot candidate, IReadOnlyCollection<OccupiedSlot> occupied, EthNodeOptions options)
    {
        if (occupied.Any(slot => slot.Node == candidate.Node)) return new SlotDecision(EndCause.Duplicate);
        OccupiedSlot[] competing = [.. occupied.Where(slot => slot.IsInbound == candidate.IsInbound)];
        OccupiedSlot[] sameHost = [.. competing.Where(slot => slot.Host == candidate.Host)];
        bool isHostFull = candidate.IsInbound && sameHost.Length >= options.InboundPerHostMax;
        if (isHostFull) competing = sameHost;   // a host that has its share takes from itself
        bool isFree = !isHostFull && competing.Length < (candidate.IsInbound ? options.InboundMax : options.OutboundMax)
            && (!candidate.IsInbound || candidate.IsBehind
                || competing.Count(static slot => !slot.IsBehind) < options.InboundMax - options.InboundKeptForBehind);
        if (isFree) return default;

        // A client that is up to date cannot take a place from those that it is kept for.
        OccupiedSlot idlest = competing.Where(slot => candidate.IsBehind || !slot.IsBehind).DefaultIfEmpty()
            .MaxBy(static slot => slot.IdleFor);
        return idlest.IdleFor >= options.IdleAfter ? new SlotDecision(null, idlest.Node) : new SlotDecision(EndCause.NoPlace);
    }
}
