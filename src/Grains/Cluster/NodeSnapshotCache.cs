using System.Collections.Concurrent;
using OpSync.Contracts.Nodes;

namespace OpSync.Grains.Cluster;

/// <summary>The last settings and report of every node, in each silo's memory. They outlast an outage of the store.</summary>
public sealed class NodeSnapshotCache
{
    private readonly ConcurrentDictionary<string, (NodeSetup, NodeReport)> _nodes = new(StringComparer.Ordinal);

    public void Set(NodeSetup setup, NodeReport report) => _nodes[report.Name] = (setup, report);

    public (NodeSetup Setup, NodeReport Report)? Find(string name) => _nodes.TryGetValue(name, out var node) ? node : null;

    /// <summary>Evicts all other nodes.</summary>
    public void Retain(IEnumerable<string> names)
    {
        foreach (string removed in _nodes.Keys.Except(names)) _nodes.TryRemove(removed, out _);
    }
}
