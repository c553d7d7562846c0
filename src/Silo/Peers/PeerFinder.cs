using System.Net;
using Microsoft.Extensions.Logging;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Records;
using OpSync.Grains;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Peers;

/// <summary>Discovers peers and advertises this silo.</summary>
/// <remarks>
/// <code>
/// record ──► on one of our chains? ──► that chain's PeerPool
///                opstack  consensus clients, by libp2p
///                eth      execution clients, by devp2p
/// </code>
/// </remarks>
internal sealed class PeerFinder(
    SiloSettings settings, ChainRegistry chains, ExecutionNetwork executionNetwork, PeerLinks links, SwarmEventDispatcher events,
    ClusterPeerIds silos, LocalPeerInfo self, IGrainFactory grains, TimeProvider time, ILogger<PeerFinder> log) : IAsyncDisposable
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _stopping = new();
    private readonly List<PeerPool> _pools = [];
    private readonly List<(DiscoveryNetwork Network, DiscoveryService Service)> _discoveries = [];
    private Task _work = Task.CompletedTask;

    /// <summary>This silo's record in the main discovery network; null if discovery is off.</summary>
    public NodeRecord? Record => _discoveries.FirstOrDefault().Service?.Record;

    /// <summary>Starts discovery. Call this once the swarm is listening and grains can be called.</summary>
    /// <exception cref="IOException">A UDP port is in use.</exception>
    public void Begin(Swarm swarm)
    {
        if (executionNetwork.Key is not { } key)
        {
            if (settings.Network.Networks.Count > 0 || settings.Network.ServesClients) Log.NoNodeKey(log);
            return;
        }

        foreach (ulong chainId in chains.ChainIds)
            AddPool(chainId, new Libp2pPoolTransport(chainId, swarm, events.Gossip, links, silos));
        foreach (ExecutionNetwork.Member member in executionNetwork.Members)
            AddPool(member.ChainId, new Devp2pPoolTransport(executionNetwork, member));
        foreach (DiscoveryNetwork network in settings.Network.Networks)
            _discoveries.Add((network, Start(network, key, settings.Listen.Count > 0 ? swarm.ListenAddresses : [])));
        _work = Task.WhenAll(RunPeriodicallyAsync(PeerPool.TickInterval, Tick), RunPeriodicallyAsync(RefreshInterval, Refresh));

        void AddPool(ulong chainId, IPeerPoolTransport transport) =>
            _pools.Add(new PeerPool(
                chainId, transport, grains, time, log, PeerSelector.SlotsFor(chains.ChainIds.Count), _stopping.Token));
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _work.ConfigureAwait(false);
        foreach ((_, DiscoveryService service) in _discoveries) await service.DisposeAsync().ConfigureAwait(false);
    }

    private Task RunPeriodicallyAsync(TimeSpan interval, Func<CancellationToken, Task> work) =>
        Loop.RunPeriodicAsync(interval, time, work, e => SharedLog.Failed(log, nameof(PeerFinder), e), _stopping.Token);

    private DiscoveryService Start(DiscoveryNetwork network, NodeKey key, IReadOnlyList<Multiaddr> listening)
    {
        Multiaddr? first = listening.Count > 0 ? listening[0] : null;
        int? tcp = first?.TcpPort;
        DiscoveryOptions options = new()
        {
            ProtocolId = network.IsOfBase ? DiscoveryOptions.BaseProtocolId : DiscoveryOptions.DefaultProtocolId,
            Listen = new IPEndPoint(tcp is null ? IPAddress.Any : settings.Listen[0].IpAddress!, network.PortBeside(tcp)),
            TcpPort = tcp,
            Advertise = tcp is null ? null : settings.Network.Advertise,
            Guess = first?.IpAddress,
            Bootnodes = network.Bootnodes,
        };
        NodeRecordBuilder entries = new();
        if (!network.IsOfBase) entries.SetOpStack(settings.Chains[0].Spec.ChainId);
        Describe(entries, network);
        try
        {
            return DiscoveryService.Start(key, entries, options, IsWanted, time, log);
        }
        catch (System.Net.Sockets.SocketException) when (network is { IsOfBase: true, Port: null } && options.Listen.Port > 0)
        {
            // This port was not configured explicitly, so any free port will do.
            options = options with { Listen = new IPEndPoint(options.Listen.Address, 0) };
            return DiscoveryService.Start(key, entries, options, IsWanted, time, log);
        }
        catch (System.Net.Sockets.SocketException e)
        {
            string advice = network.IsOfBase
                ? "set eth.basePort (--eth-base-port) to another one"
                : "set p2p.listen (--p2p-listen) to another port";
            throw new IOException(
                $"Discovery cannot listen on UDP port {options.Listen.Port}: {e.Message}. "
                    + $"Free it, {advice}, or p2p.discovery (--p2p-discovery) to false.", e);
        }
    }

    /// <summary>Returns the first pool that a record fits, so that another OpSync instance is dialed only by libp2p.</summary>
    private (PeerPool Pool, PeerCandidate Peer)? Match(NodeRecord record)
    {
        foreach (PeerPool pool in _pools)
        {
            if (pool.Transport.Match(record) is { } peer) return (pool, peer);
        }

        return null;
    }

    private bool IsWanted(NodeRecord record) => Match(record) is { Pool.WantsCandidates: true };

    /// <summary>Advertises the fork ID of the network's first chain, so that execution clients can discover this silo.</summary>
    private void Describe(NodeRecordBuilder record, DiscoveryNetwork network)
    {
        if (settings.Network is { ServesClients: true, ClientListen: null }
            && executionNetwork.Members.FirstOrDefault(m => m.Chain.Spec.IsBaseChain == network.IsOfBase) is { } member)
        {
            record.SetForkId(member.ForkId);
        }
    }

    private Task Tick(CancellationToken stop)
    {
        foreach ((DiscoveryNetwork network, DiscoveryService service) in _discoveries)
        {
            if (!network.IsOfBase && _pools.Exists(static p => p.IsShortOfPeers)) service.AccelerateSearch();
            while (service.Found.TryRead(out NodeRecord? record))
            {
                if (Match(record) is { } match) match.Pool.Offer(match.Peer);
            }
        }

        foreach (PeerPool pool in _pools) pool.Tick();
        return Task.CompletedTask;
    }

    /// <summary>Updates the local records, and publishes the routing table of the consensus clients' network.</summary>
    private Task Refresh(CancellationToken stop)
    {
        foreach ((DiscoveryNetwork network, DiscoveryService service) in _discoveries)
        {
            service.ChangeRecord(r => Describe(r, network));
            if (!network.IsOfBase) self.DiscoveryTable = [.. service.GetTable().Select(static r => r.ToString())];
        }

        return Task.CompletedTask;
    }
}
