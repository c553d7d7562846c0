using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery;

/// <summary>Determines our external address by majority vote of the nodes that we pinged. Not thread-safe.</summary>
/// <remarks>Each subnet has one vote, so an attacker needs many subnets.</remarks>
internal sealed class EndpointVote
{
    private const int VotesMax = 32;

    private const int AgreedMin = 3;

    private readonly LruTable<(UInt128 Voter, ushort Port), (UdpAddress Seen, TimeSpan Until)> _votes = new(VotesMax);

    /// <summary>The address that more than half agree on, if there is one.</summary>
    public UdpAddress? Count(UdpAddress voter, UdpAddress seen, TimeSpan now, TimeSpan lifetime)
    {
        if (seen.Port == 0 || seen.Reach == AddressReach.None || seen.Reach < voter.Reach) return null;

        // On a private network or loopback, each endpoint votes separately.
        var key = voter.Reach == AddressReach.Public ? (voter.Subnet, (ushort)0) : (voter.Ip, voter.Port);
        _votes.Set(key, (seen, now + lifetime));
        int all = 0;
        int agreed = 0;
        foreach ((UdpAddress other, TimeSpan until) in _votes.Values)
        {
            if (until <= now) continue;
            all++;
            if (other == seen) agreed++;
        }

        return agreed >= AgreedMin && 2 * agreed > all ? seen : null;
    }
}
