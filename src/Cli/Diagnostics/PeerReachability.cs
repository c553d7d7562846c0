using System.Net;
using System.Net.Sockets;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>Checks whether a peer's address accepts TCP connections. Only the service verifies the peer's identity.</summary>
internal static class PeerReachability
{
    /// <summary>
    /// Connects and disconnects. Skips execution clients at public addresses: they throttle an IP address for 30 s after each
    /// connection, which would block the service if it starts next.
    /// </summary>
    /// <param name="peer">A multiaddr or an enode URL.</param>
    /// <returns>The connection error, or null if the peer is reachable or cannot be checked here.</returns>
    public static async Task<string?> TryAsync(string peer, CancellationToken cancellationToken)
    {
        (string? host, int? port) = EnodeUrl.TryParse(peer, out EnodeUrl? enode) ? (enode.Host, enode.TcpPort)
            : Multiaddr.TryParse(peer, out Multiaddr? address) ? (address.IpAddress?.ToString() ?? address.Host, address.TcpPort)
            : (null, null);
        if (host is null || port is null) return null;   // /dnsaddr resolves to other addresses
        if (enode is not null && await IsPublicAsync(host, cancellationToken)) return null;
        return await ConnectAsync(host, port.Value, cancellationToken);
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
