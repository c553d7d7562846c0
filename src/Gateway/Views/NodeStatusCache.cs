using System.Collections.Concurrent;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Views;

/// <summary>How nodes stand, for those who ask every moment. While a silo is silent, the last answers hold: all its nodes would
/// seem to be gone with it.</summary>
internal sealed class NodeStatusCache(IGrainFactory grains, TimeProvider time)
{
    private readonly StaleTolerantCache<string[]> _names = new(() => grains.GetNodeRegistry().List(), time);
    private readonly StaleTolerantCache<RollingRestartReport> _rollingRestart = new(() => grains.GetFleet().GetReport(), time);
    private readonly ConcurrentDictionary<string, StaleTolerantCache<NodeReport?>> _nodes = new(StringComparer.Ordinal);

    /// <summary>True while a node is restarted in turn. Where nobody can be asked, it is not.</summary>
    public async Task<bool> IsRestartingAsync(string name)
    {
        try
        {
            return (await _rollingRestart.GetAsync()).IsOut(name);
        }
        catch (Exception e) when (UnavailableErrors.Is(e))
        {
            return false;
        }
    }

    /// <summary>True if whoever watches over a client should restart it. Only a stuck one is worth the question.</summary>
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
        // Only names of the book are asked: any other text would wake a grain for nothing.
        if (!(await _names.GetAsync()).Contains(name)) return null;
        if (_nodes.Count > INodeRegistryGrain.NodesMax) _nodes.Clear();   // some were removed
        return await _nodes.GetOrAdd(
            name, static (n, all) => new(() => all.Grains.GetNode(n).GetReport(), all.Time), (Grains: grains, Time: time))
            .GetAsync();
    }
}
