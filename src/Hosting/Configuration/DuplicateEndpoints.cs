using OpSync.Silo.Nodes;
using OpSync.Sync.Nodes;

namespace OpSync.Hosting.Configuration;

/// <summary>Detects URLs that resolve to the same server.</summary>
internal static class DuplicateEndpoints
{
    /// <summary>Finds for each node the first one that is the same; null for the first ones.</summary>
    /// <param name="urlOf">Where a node is; null for one that is left out.</param>
    /// <param name="kindOf">What else the same nodes have in common.</param>
    /// <remarks>Behind TLS, and below different paths, a proxy may lead to several nodes at one address. These are left as they
    /// are: the service notices two that are one.</remarks>
    public static async Task<T?[]> FindAsync<T>(
        IReadOnlyList<T> nodes, Func<T, Uri?> urlOf, Func<T, object> kindOf, CancellationToken cancellationToken)
        where T : class
    {
        NodeEndpointResolver servers = new();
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
