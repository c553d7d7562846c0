using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Where others see us: the address that most of those say whom we asked. Not thread-safe.</summary>
/// <remarks>Each site has one voice, so that a liar needs many.</remarks>
internal sealed class EndpointVote
{
    private const int VotesMax = 32;

    private const int AgreedMin = 3;

    private readonly LruMap<(UInt128 Voter, ushort Port), (UdpAddress Seen, TimeSpan Until)> _votes = new(VotesMax);

    /// <summary>The address that more than half agree on, if there is one.</summary>
    public UdpAddress? Count(UdpAddress voter, UdpAddress seen, TimeSpan now, TimeSpan lifetime)
    {
        if (seen.Port == 0 || seen.Reach == AddressReach.None || seen.Reach < voter.Reach) return null;

        // On a private network, or on one machine, there are no sites.
        var key = voter.Reach == AddressReach.Public ? (voter.Subnet, (ushort)0) : (voter.Ip, voter.Port);
        _votes.Set(key, (seen, now + lifetime));
        int all = 0, agreed = 0;
        foreach ((UdpAddress other, TimeSpan until) in _votes.Values)
        {
            if (until <= now) continue;
            all++;
            if (other == seen) agreed++;
        }

        return agreed >= AgreedMin && 2 * agreed > all ? seen : null;
    }
}
