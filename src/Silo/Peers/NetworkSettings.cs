using System.Net;
using OpSync.Devp2p.Discovery;
using OpSync.Libp2p.Multiaddrs;

namespace OpSync.Silo.Peers;

/// <summary>Settings for discovery and for the devp2p network of execution clients.</summary>
public sealed record NetworkSettings
{
    /// <summary>The discv5 networks to join; empty to disable discovery.</summary>
    public IReadOnlyList<DiscoveryNetwork> Networks { get; init; } = [];

    /// <summary>The externally reachable address; null to use the address that peers report.</summary>
    public IPAddress? Advertise { get; init; }

    /// <summary>Whether execution clients may connect and get blocks.</summary>
    public bool ServesClients { get; init; }

    /// <summary>
    /// A dedicated listen address for execution clients; null to share the libp2p addresses. A dedicated address is not
    /// advertised through discovery.
    /// </summary>
    public Multiaddr? ClientListen { get; init; }
}

/// <summary>A discv5 network. Nodes do not respond to nodes of other networks.</summary>
/// <param name="IsOfBase">True for the network of Base's execution clients, false for the default network.</param>
/// <param name="Bootnodes">Nodes to bootstrap from.</param>
/// <param name="Port">
/// UDP port to listen on. Null for the first TCP port's number, or that number plus 1 in Base's network.
/// </param>
public sealed record DiscoveryNetwork(bool IsOfBase, IReadOnlyList<Bootnode> Bootnodes, int? Port = null)
{
    /// <summary>The UDP port for a TCP port; 0 for any.</summary>
    internal int PortBeside(int? tcp)
    {
        if (Port is { } configured) return configured;
        if (tcp is not { } port) return 0;
        return IsOfBase ? (port + 1) % (1 << 16) : port;
    }
}
