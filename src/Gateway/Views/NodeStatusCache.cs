using System.Collections.Concurrent;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>
/// Caches node status for frequent health checks. While a silo is unresponsive, serves the last known status, so that its nodes
/// do not all appear to be down.
/// </summary>
internal sealed class NodeStatusCache(IGrainFactory grains, TimeProvider time)
{
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(1);

    private readonly AsyncCache<string[]> _names = new(time) { StaleAfter = StaleAfter };
    private readonly AsyncCache<RollingRestartReport> _rollingRestart = new(time) { StaleAfter = StaleAfter };
    private readonly ConcurrentDictionary<string, AsyncCache<NodeReport?>> _nodes = new(StringComparer.Ordinal);

    /// <summary>True while a node is out of service for a rolling restart. False if the status is unavailable.</summary>
    public async Task<bool> IsRestartingAsync(string name)
    {
        try
        {
            return (await _rollingRestart.GetAsync(() => grains.GetFleet().GetReport())).IsOut(name);
        }
        catch (Exception e) when (UnavailableErrors.Is(e))
        {
            return false;
        }
    }

    /// <summary>True if the client's supervisor should restart it. Queries the grain only for a stuck client.</summary>
    public async Task<bool> MustRestartAsync(NodeReport node)
    {
        try
        {
            return node.IsStuck && await grains.GetFleet().MustRestart(node.Name);
        }
        catch (Exception e) when (UnavailableErrors.Is(e))
        {
            return false;
        }
    }

    public async Task<NodeReport?> FindAsync(string name)
    {
        // Query only registered names, to avoid activating grains for arbitrary input.
        if (!(await _names.GetAsync(() => grains.GetNodeRegistry().List())).Contains(name)) return null;
        if (_nodes.Count > INodeRegistryGrain.NodesMax) _nodes.Clear();   // evict removed nodes
        return await _nodes.GetOrAdd(name, static (_, clock) => new(clock) { StaleAfter = StaleAfter }, time)
            .GetAsync(() => grains.GetNode(name).GetReport());
    }
}
