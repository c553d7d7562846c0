using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Grains;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Cluster;
using OpSync.Silo.Peers;

namespace OpSync.Modules.Heads.Gossip;

/// <summary>
/// Connects each silo of a cluster to the configured peers and to the other silos, so that its gossip depends on no grain.
/// </summary>
/// <remarks>Block requests still go through the silo of a peer's grain. The swarm enforces bans and access rules.</remarks>
internal sealed class GossipConnections(
    SwarmHolder swarm, ChainRegistry chains, ClusterMonitor cluster, ClusterPeerIds siloIds,
    [FromKeyedServices(TimeProviderNames.Membership)] TimeProvider time, ILogger<GossipConnections> log) : BackgroundService
{
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    private static readonly Backoff DialBackoff = new(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15));

    private readonly Dictionary<PeerId, DialState> _peers = [];

    /// <summary>Returns the cluster addresses of the available silos that listen for gossip, but are not connected.</summary>
    public IEnumerable<string> FindUnconnectedSilos()
    {
        if (!swarm.IsReady || !chains.Chains.Any(static c => c.Options.Following.IsOn)) return [];
        return from silo in cluster.Current.Others
               where silo.IsAvailable && Parse(silo.Report?.GossipAddresses ?? []).Any(a => !swarm.Value.IsConnected(a.PeerId!))
               select silo.Address.Endpoint.ToString();
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => cluster.RunWithOtherSilosAsync(
        Period, Maintain, e => SharedLog.Failed(log, nameof(GossipConnections), e), stoppingToken);

    private Task Maintain(CancellationToken stop)
    {
        // A silo that is alone hosts all peer grains, which keep their own connections.
        if (!swarm.IsReady || cluster.Current.Others.Count == 0) return Task.CompletedTask;

        ILookup<PeerId, Multiaddr> wanted = GetAddresses().ToLookup(static a => a.PeerId!);
        foreach (PeerId removed in _peers.Keys.Where(p => !wanted.Contains(p)).ToArray())
        {
            _peers.Remove(removed);
            swarm.Value.Protect(removed, isProtected: false);
        }

        foreach (IGrouping<PeerId, Multiaddr> peer in wanted)
        {
            // Repeated, because a peer grain that leaves this silo removes the protection.
            swarm.Value.Protect(peer.Key);
            _peers.TryAdd(peer.Key, new DialState());
            DialState state = _peers[peer.Key];
            if (!state.Attempt.IsCompleted) continue;
            if (swarm.Value.IsConnected(peer.Key))
            {
                state.Delay = TimeSpan.Zero;
                continue;
            }

            state.Delay = DialBackoff.Next(state.Delay);
            state.Attempt = DialAsync(peer.Key, [.. peer], state.Delay, stop);
        }

        return Task.CompletedTask;
    }

    private IEnumerable<Multiaddr> GetAddresses()
    {
        ChainOptions[] followed = [.. chains.Chains.Select(static c => c.Options).Where(static o => o.Following.IsOn)];
        if (followed.Length == 0) return [];

        // A silo listens on all its interfaces. The one with its cluster address is most likely to be reachable.
        Multiaddr[] silos = [.. cluster.Current.Others.Where(static s => s.IsAvailable).SelectMany(static s =>
            Parse(s.Report?.GossipAddresses ?? []).OrderByDescending(a => s.Address.Endpoint.Address.Equals(a.IpAddress)))];
        siloIds.Add(silos.Select(static a => a.PeerId!.ToString()));
        return Parse(followed.SelectMany(static o => o.PeerAddresses).Distinct()).Concat(silos);
    }

    /// <summary>Returns the libp2p addresses. Execution clients have other addresses, and do not gossip.</summary>
    private static IEnumerable<Multiaddr> Parse(IEnumerable<string> addresses)
    {
        foreach (string text in addresses)
        {
            if (Multiaddr.TryParse(text, out Multiaddr? address) && address.PeerId is not null) yield return address;
        }
    }

    /// <summary>Dials, and then waits for the backoff even after a success, because a full peer disconnects at once.</summary>
    private async Task DialAsync(PeerId peer, Multiaddr[] addresses, TimeSpan backoff, CancellationToken stop)
    {
        DialResult result = await swarm.Value.DialAsync(peer, addresses, stop).ConfigureAwait(false);
        if (!result.IsConnected) Log.GossipDialFailed(log, peer, result.Outcome);
        await Task.Delay(backoff, time, stop).ConfigureAwait(false);
    }

    private sealed class DialState
    {
        public Task Attempt { get; set; } = Task.CompletedTask;

        public TimeSpan Delay { get; set; }
    }
}
