using System.Net;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Peers;

namespace OpSync.Silo.Hosting;

/// <summary>Where other nodes reach this silo.</summary>
public sealed class SiloAddresses
{
    private readonly SwarmHolder _swarm;
    private readonly PeerFinder _finder;
    private readonly ExecutionNetwork _nodes;
    private readonly IPAddress? _advertised;

    internal SiloAddresses(SwarmHolder swarm, PeerFinder finder, ExecutionNetwork nodes, IPAddress? advertised)
    {
        _swarm = swarm;
        _finder = finder;
        _nodes = nodes;
        _advertised = advertised;
    }

    /// <summary>The swarm's listen addresses, with the assigned ports. Empty until the swarm has started.</summary>
    public IReadOnlyList<Multiaddr> Listen => _swarm.IsReady ? [.. _swarm.Value.ListenAddresses] : [];

    /// <summary>This silo's discovery record, as <c>enr:...</c>; null if discovery is off.</summary>
    public string? Record => _finder.Record?.ToString();

    /// <summary>The <c>enode://...</c> URL for execution clients; null if they may not connect.</summary>
    public string? Enode => _swarm.IsReady ? _nodes.UrlAt(_swarm.Value, _advertised) : null;
}
