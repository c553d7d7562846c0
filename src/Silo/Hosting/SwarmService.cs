using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Peers;
using OpSync.Silo.Serving;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Hosting;

/// <summary>Starts the silo's swarm and its protocols once grains can be called, and stops them before the grains.</summary>
internal sealed class SwarmService(
    SiloSettings settings, SwarmHolder holder, AccessList access, SwarmEventDispatcher events, PeerLinks links,
    ServeProtocol serve, IEnumerable<ISwarmProtocol> protocols, ExecutionNetwork executionNetwork, PeerFinder finder,
    BlocklistSync blocklistSync, SiloRegistration registration, FetchDrainer drainer, TimeProvider time,
    ILogger<SwarmService> log) : IHostedService
{
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await registration.JoinAsync(cancellationToken).ConfigureAwait(false);
        events.Add(links);
        Swarm swarm = new(OptionsFor(settings.Chains.Count), settings.Identity, log, time, events, access);
        serve.Register(swarm);
        foreach (ISwarmProtocol protocol in protocols) protocol.Begin(swarm);
        if (settings.Network.ServesClients) executionNetwork.Open(swarm);
        Multiaddr? own = settings.Network.ClientListen;
        foreach (Multiaddr address in settings.Listen)
            await swarm.ListenAsync(address, isPortShared: own is null, cancellationToken).ConfigureAwait(false);
        if (own is not null) await swarm.ListenAsync(own, cancellationToken).ConfigureAwait(false);
        else executionNetwork.AdvertisePort(swarm.SharedProtocolAddress?.Port ?? 0);
        holder.Set(swarm);
        blocklistSync.Begin();
        registration.ResumeWork();
        finder.Begin(swarm);
    }

    /// <summary>Drains in-flight blocks while the grains are still running, then closes the swarm.</summary>
    public async Task StopAsync(CancellationToken cancellationToken)
    {
        await finder.DisposeAsync().ConfigureAwait(false);
        foreach (ISwarmProtocol protocol in protocols) await protocol.DisposeAsync().ConfigureAwait(false);
        await drainer.DrainAsync(cancellationToken).ConfigureAwait(false);
        await executionNetwork.DisposeAsync().ConfigureAwait(false);
        await blocklistSync.StopAsync().ConfigureAwait(false);
        if (holder.IsReady)
        {
            await holder.Value.DisposeAsync().AsTask().WaitAsync(cancellationToken)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Raises the connection limit if the chains' discovered peers need more than their share of it.</summary>
    private static SwarmOptions OptionsFor(int chains)
    {
        SwarmOptions defaults = new();
        int additional = Math.Max(0, (chains * PeerSelector.SlotsFor(chains)) - PeerSelector.SharedSlots);
        return defaults with { ConnectionsMax = defaults.ConnectionsMax + additional };
    }
}
