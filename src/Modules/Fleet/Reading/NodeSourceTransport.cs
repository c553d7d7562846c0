using System.Collections.Concurrent;
using OpSync.Contracts;
using OpSync.Silo.Fetching;
using OpSync.Silo.Http;

namespace OpSync.Modules.Fleet.Reading;

/// <summary>The transport for the fleet's execution clients. Holds this silo's latest snapshot of each.</summary>
internal sealed class NodeSourceTransport(TimeProvider time, ReloadableOptions<ServerHeaders>? headers = null)
    : ITransport, IDisposable
{
    private readonly ConcurrentDictionary<ulong, HashSet<string>> _blocked = new();
    private readonly ConcurrentDictionary<PeerKey, NodeSource> _nodes = new();
    private readonly ConcurrentDictionary<PeerKey, NodeSourceLink> _links = new();

    /// <summary>A separate connection pool, so that a read never occupies the connection of an Engine API call.</summary>
    public JsonRpcClient Rpc { get; } = new(time, headers);

    public IEnumerable<PeerKey> Keys => _nodes.Keys;

    public bool Has(PeerKey source) => _nodes.ContainsKey(source);

    /// <remarks>After a restart, a peer grain may need its link before the first snapshot of the node exists.</remarks>
    public SourceLink? Link(PeerKey source, LinkContext context)
    {
        if (!NodeSourceKey.Is(source.Value)) return null;
        return _links[source] = new NodeSourceLink(source, () => Find(source), Rpc, context)
        {
            Ended = link => _links.TryRemove(KeyValuePair.Create(source, link)),
        };
    }

    public NodeSource? Find(PeerKey source) => _nodes.GetValueOrDefault(source);

    /// <summary>Returns the nodes that may be read, the highest head first.</summary>
    /// <remarks>The known heads may be stale during an outage, so they exclude no node.</remarks>
    public IEnumerable<KeyValuePair<PeerKey, NodeSource>> ReadableNodesOf(ulong chainId) => _nodes
        .Where(node => node.Value.Setup.ChainId == chainId && node.Value.Problem is null && !IsBlocked(chainId, node.Key))
        .OrderByDescending(static node => node.Value.Head);

    /// <summary>Returns whether a data source was last known to be blocked or banned, for reads that call no grain.</summary>
    public bool IsBlocked(ulong chainId, PeerKey source) => _blocked.GetValueOrDefault(chainId)?.Contains(source.Value) == true;

    public void SetBlocked(ulong chainId, IEnumerable<string> sourceIds) => _blocked[chainId] = [.. sourceIds];

    public void Set(PeerKey source, NodeSource node)
    {
        NodeSource? previous = Find(source);
        _nodes[source] = node;
        if (previous is null || !node.HasSameLink(previous)) _links.GetValueOrDefault(source)?.Wake();
    }

    public void Remove(PeerKey source)
    {
        if (_nodes.TryRemove(source, out _)) _links.GetValueOrDefault(source)?.Wake();
    }

    public void Dispose() => Rpc.Dispose();
}
