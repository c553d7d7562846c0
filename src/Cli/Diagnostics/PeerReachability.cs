using System.Net;
using System.Net.Sockets;
using OpSync.Devp2p.Records;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Http;
using OpSync.Silo.Peers;

namespace OpSync.Cli.Diagnostics;

/// <summary>Whether somebody takes connections at the address of a peer. Who it is, only the service finds out.</summary>
internal static class PeerReachability
{
    /// <summary>Connects, and hangs up. Execution clients at public addresses are left alone: they refuse an address for 30 s
    /// after each connection from it, so the service, which may start next, would not get in.</summary>
    /// <param name="peer">A multiaddr, or the URL of an execution client.</param>
    /// <returns>Why nobody can be reached there; null if somebody can, or if that shows only when it is dialled.</returns>
    public static async Task<string?> TryAsync(string peer, CancellationToken cancellationToken)
    {
        (string? host, int? port) = EnodeUrl.TryParse(peer, out EnodeUrl? enode) ? (enode.Host, enode.TcpPort)
            : Multiaddr.TryParse(peer, out Multiaddr? address) ? (address.IpAddress?.ToString() ?? address.Host, address.TcpPort)
            : (null, null);
        if (host is null || port is null) return null;   // /dnsaddr names others
        if (enode is not null && await IsPublicAsync(host, cancellationToken)) return null;
        return await ConnectAsync(host, port.Value, cancellationToken);
    }

    /// <summary>The same for a host and a port.</summary>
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
