using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>Resolves node URLs to addresses, because two host names may refer to the same node.</summary>
internal sealed class NodeEndpointResolver
{
    private readonly ConcurrentDictionary<Uri, ResolvedNodeEndpoint> _known = new();

    /// <summary>Returns the node's address, or null if its host name does not resolve.</summary>
    public async Task<ResolvedNodeEndpoint?> FindAsync(Uri url, CancellationToken cancellationToken)
    {
        if (_known.TryGetValue(url, out ResolvedNodeEndpoint? known)) return known;
        try
        {
            string host = url.IdnHost.Trim('[', ']');
            IPAddress[] all = await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false);
            if (all.Length == 0) return null;
            IPAddress first = all.MinBy(static a => a.ToString(), StringComparer.Ordinal)!;   // some servers change the order
            return _known[url] = new ResolvedNodeEndpoint(
                (first.Equals(IPAddress.IPv6Loopback) ? IPAddress.Loopback : first).ToString(), url.Port);
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>Invalidates the entry after a failure, because the node may have moved.</summary>
    public void Invalidate(Uri url) => _known.TryRemove(url, out _);
}
