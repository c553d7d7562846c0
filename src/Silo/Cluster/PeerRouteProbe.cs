using Microsoft.Extensions.DependencyInjection;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Cluster;

/// <summary>Checks whether this silo can download from a peer. The connection stays open for the peer's grain.</summary>
internal sealed class PeerRouteProbe(
    SwarmHolder swarm, PeerLinks links, ChainRegistry chains, [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time)
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan IdentifyPollInterval = TimeSpan.FromMilliseconds(50);

    /// <remarks>A handshake is not enough, because a peer that is full disconnects right after it.</remarks>
    public async Task<bool> CanReachAsync(string peerId, IEnumerable<string> addresses)
    {
        if (!swarm.IsReady || !PeerId.TryParse(peerId, out PeerId? id)) return false;
        Multiaddr[] parsed =
            [.. addresses.Select(static text => Multiaddr.TryParse(text, out Multiaddr? a) ? a : null).OfType<Multiaddr>()];
        using CancellationTokenSource timeout = new(Timeout, time);
        try
        {
            DialResult dial = await swarm.Value.DialAsync(id, parsed, mayUseReserve: false, timeout.Token).ConfigureAwait(false);
            while (dial.IsConnected && swarm.Value.IsConnected(id))
            {
                if (chains.ChainIds.Any(chain => links.Serves(id, chain))) return true;
                await Task.Delay(IdentifyPollInterval, time, timeout.Token).ConfigureAwait(false);
            }

            return false;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
