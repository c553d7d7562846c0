using Microsoft.Extensions.Logging;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Swarms;
using OpSync.Silo.Chains;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Serving;

/// <summary>The serve protocol alone: one swarm over stores that are only read, without grains. It can run beside a process that
/// writes to the same data directory.</summary>
public sealed class ServeNode : IAsyncDisposable
{
    private readonly Swarm _swarm;
    private readonly ServeProtocol _protocol;
    private readonly ExecutionNetwork? _clients;

    private ServeNode(Swarm swarm, ServeProtocol protocol, ExecutionNetwork? clients, Gossipsub? gossip)
    {
        _swarm = swarm;
        _protocol = protocol;
        _clients = clients;
        Gossip = gossip;
    }

    /// <summary>This node's gossip instance, or null if it does not gossip.</summary>
    public Gossipsub? Gossip { get; }

    /// <summary>Full addresses, peer id included.</summary>
    public IReadOnlyList<Multiaddr> Addresses => _swarm.ListenAddresses;

    /// <summary>The enode URL for execution clients; null if they are not served.</summary>
    public string? Enode => _clients?.UrlAt(_swarm);

    /// <summary>Blocks sent so far.</summary>
    public long Served => _protocol.Served;

    /// <summary>Requests answered with an error code so far.</summary>
    public long Refused => _protocol.Refused;

    /// <summary>
    /// Starts listening and serving. Without <paramref name="inBulk"/>, serves only payload_by_number, as op-node did. With
    /// <paramref name="gossip"/>, also joins gossip.
    /// </summary>
    /// <exception cref="IOException">The address cannot be bound.</exception>
    public static async Task<ServeNode> StartAsync(
        ChainRegistry chains, PeerIdentity identity, IReadOnlyList<Multiaddr> listen, ServeOptions serve, SwarmOptions options,
        TimeProvider time, ILogger log, CancellationToken cancellationToken, bool inBulk = true, IGossipHandler? gossip = null)
    {
        SwarmEventDispatcher events = new();
        Swarm swarm = new(options, identity, log, time, events);
        Gossipsub? gossipsub = gossip is null ? null : new Gossipsub(swarm, new GossipsubOptions(), gossip, time, log);
        if (gossipsub is not null)
        {
            events.Add(gossipsub);
            gossipsub.Start();
        }

        ServeProtocol protocol = new(chains, serve, time);
        protocol.Register(swarm, inBulk);
        ExecutionNetwork? clients = inBulk ? new ExecutionNetwork(chains, identity, time, log) : null;
        clients?.Open(swarm);
        foreach (Multiaddr address in listen) await swarm.ListenAsync(address, cancellationToken).ConfigureAwait(false);
        clients?.AdvertisePort(swarm.SharedProtocolAddress?.Port ?? 0);
        return new ServeNode(swarm, protocol, clients, gossipsub);
    }

    /// <summary>Stops accepting, gives requests in progress a bounded time to end, then closes.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Gossip is not null) await Gossip.DisposeAsync().ConfigureAwait(false);
        if (_clients is not null) await _clients.DisposeAsync().ConfigureAwait(false);
        await _swarm.DisposeAsync().ConfigureAwait(false);
        _protocol.Dispose();
    }
}
