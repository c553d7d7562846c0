using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using OpSync.Sync.Nodes;

namespace OpSync.Silo.Nodes;

/// <summary>Finds out where nodes answer, whatever they are called: two names may lead to one of them.</summary>
internal sealed class NodeEndpointResolver
{
    private readonly ConcurrentDictionary<Uri, ResolvedNodeEndpoint> _known = new();

    /// <summary>Its address; null if its name says none.</summary>
    public async Task<ResolvedNodeEndpoint?> FindAsync(Uri url, CancellationToken cancellationToken)
    {
        if (_known.TryGetValue(url, out ResolvedNodeEndpoint? known)) return known;
        try
        {
            string host = url.IdnHost.Trim('[', ']');
            IPAddress[] all = await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false);
            if (all.Length == 0) return null;
            IPAddress first = all.MinBy(static a => a.ToString(), StringComparer.Ordinal)!;   // some servers change the order
            return _known[url] = new ResolvedNodeEndpoint((IPAddress.IsLoopback(first) ? IPAddress.Loopback : first).ToString(), url.Port);
        }
        catch (SocketException)
        {
            return null;
        }
    }

    /// <summary>It failed: it may have moved.</summary>
    public void Invalidate(Uri url) => _known.TryRemove(url, out _);
}
