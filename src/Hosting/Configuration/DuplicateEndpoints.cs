using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Hosting.Configuration;

/// <summary>Detects URLs that resolve to the same server.</summary>
internal static class DuplicateEndpoints
{
    /// <summary>Returns for each node the earlier node that it duplicates, or null.</summary>
    /// <param name="urlOf">Returns a node's URL, or null to skip the node.</param>
    /// <param name="kindOf">Returns a key that duplicates must also share.</param>
    /// <remarks>
    /// URLs with TLS or with different paths are never treated as duplicates, because a proxy may route them to different nodes.
    /// The service detects such duplicates at run time.
    /// </remarks>
    public static async Task<T?[]> FindAsync<T>(
        IReadOnlyList<T> nodes, Func<T, Uri?> urlOf, Func<T, object> kindOf, CancellationToken cancellationToken)
        where T : class
    {
        NodeEndpointResolver servers = new(TimeProvider.System);
        Dictionary<(ResolvedNodeEndpoint, string Path, object Kind), T> firsts = [];
        T?[] found = new T?[nodes.Count];
        for (int i = 0; i < found.Length; i++)
        {
            if (urlOf(nodes[i]) is not { Scheme: "http" or "ws" } url) continue;
            if (await servers.FindAsync(url, cancellationToken) is not { } server) continue;
            var key = (server, url.PathAndQuery, kindOf(nodes[i]));
            if (!firsts.TryAdd(key, nodes[i])) found[i] = firsts[key];
        }

        return found;
    }
}
