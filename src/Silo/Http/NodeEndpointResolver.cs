using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Http;

/// <summary>Resolves node URLs to addresses, because two host names may refer to the same node.</summary>
/// <param name="resolve">Resolves a host name; null for the system resolver.</param>
internal sealed class NodeEndpointResolver(TimeProvider time, Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
{
    /// <summary>A corrected DNS record causes no failed call, so results also expire.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMinutes(1);

    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve = resolve ?? Dns.GetHostAddressesAsync;
    private readonly ConcurrentDictionary<Uri, (ResolvedNodeEndpoint Endpoint, long At)> _known = new();

    /// <summary>Returns the node's address, or null if its host name does not resolve.</summary>
    public async Task<ResolvedNodeEndpoint?> FindAsync(Uri url, CancellationToken cancellationToken)
    {
        if (!_known.TryGetValue(url, out (ResolvedNodeEndpoint Endpoint, long At) known))
        {
            return await ResolveAsync(url, cancellationToken).ConfigureAwait(false);
        }

        // The refresh runs in the background, so that slow DNS delays no block.
        bool isOld = time.GetElapsedTime(known.At) >= RefreshInterval;
        if (isOld && _known.TryUpdate(url, (known.Endpoint, time.GetTimestamp()), known))
        {
            DetachedWork.Run(() => ResolveAsync(url, CancellationToken.None));
        }

        return known.Endpoint;
    }

    /// <summary>Invalidates the entry after a failure, because the node may have moved.</summary>
    public void Invalidate(Uri url) => _known.TryRemove(url, out _);

    private async Task<ResolvedNodeEndpoint?> ResolveAsync(Uri url, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] all = await _resolve(url.IdnHost.Trim('[', ']'), cancellationToken).ConfigureAwait(false);
            if (all.Length == 0) return null;
            IPAddress first = all.MinBy(static a => a.ToString(), StringComparer.Ordinal)!;   // some servers change the order
            ResolvedNodeEndpoint endpoint =
                new((first.Equals(IPAddress.IPv6Loopback) ? IPAddress.Loopback : first).ToString(), url.Port);
            _known[url] = (endpoint, time.GetTimestamp());
            return endpoint;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
