using System.Net;
using System.Net.Sockets;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Http;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks whether a peer's address accepts TCP connections. Only the service verifies the peer's identity.</summary>
internal static class PeerReachability
{
    /// <summary>Connects and disconnects.</summary>
    /// <param name="peer">A multiaddr or an enode URL.</param>
    /// <returns>The connection error, or null if the peer is reachable or cannot be checked here.</returns>
    public static async Task<string?> TryAsync(string peer, CancellationToken cancellationToken) =>
        await FindTargetAsync(peer, cancellationToken) is { } target
            ? await ConnectAsync(target.Host, target.Port, cancellationToken)
            : null;

    /// <summary>
    /// Returns the address to check, or null for a /dnsaddr peer and for an execution client at a public address. Those clients
    /// throttle an IP address for 30 s after each connection, which would block the service if it starts next.
    /// </summary>
    public static async Task<DnsEndPoint?> FindTargetAsync(string peer, CancellationToken cancellationToken)
    {
        if (EnodeUrl.TryParse(peer, out EnodeUrl? enode))
            return await IsPublicAsync(enode.Host, cancellationToken) ? null : new DnsEndPoint(enode.Host, enode.TcpPort);
        if (!Multiaddr.TryParse(peer, out Multiaddr? address) || address.TcpPort is not { } port) return null;
        return (address.IpAddress?.ToString() ?? address.Host) is { } host ? new DnsEndPoint(host, port) : null;
    }

    /// <summary>Connects to a host and port. Returns the error, or null on success.</summary>
    public static async Task<string?> ConnectAsync(string host, int port, CancellationToken cancellationToken)
    {
        try
        {
            DnsCache names = new(AddressRace.ResolveAsync, TimeProvider.System);
            using Socket socket = await AddressRace.ConnectAsync(host, port, names, TimeProvider.System, cancellationToken);
            return null;
        }
        catch (SocketException e)
        {
            return ConnectionErrorMessages.Describe(e);
        }
    }

    private static async Task<bool> IsPublicAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] found = await Dns.GetHostAddressesAsync(host, cancellationToken);
            return found.Any(PublicAddress.IsPublic);
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
