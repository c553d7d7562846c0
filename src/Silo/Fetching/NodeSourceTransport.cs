using System.Collections.Concurrent;
using OpSync.Contracts;
using OpSync.Silo.Http;
using OpSync.Sync.Peers;

namespace OpSync.Silo.Fetching;

/// <summary>The transport for the fleet's execution clients. Holds this silo's latest snapshot of each.</summary>
internal sealed class NodeSourceTransport(TimeProvider time, ReloadableOptions<ServerHeaders>? headers = null)
    : ITransport, IDisposable
{
    /// <summary>A separate connection pool, so that a read never occupies the connection of an Engine API call.</summary>
    private readonly JsonRpcClient _rpc = new(time, headers);

    private readonly ConcurrentDictionary<PeerKey, NodeSource> _nodes = new();
    private readonly ConcurrentDictionary<PeerKey, NodeSourceLink> _links = new();

    public IEnumerable<PeerKey> Keys => _nodes.Keys;

    public bool Has(PeerKey source) => _nodes.ContainsKey(source);

    /// <remarks>After a restart, a peer grain may need its link before the first snapshot of the node exists.</remarks>
    public SourceLink? Link(PeerKey source, LinkContext context)
    {
        if (!NodeSourceKey.Is(source.Value)) return null;
        return _links[source] = new NodeSourceLink(source, () => Find(source), _rpc, context)
        {
            Ended = link => _links.TryRemove(KeyValuePair.Create(source, link)),
        };
    }

    public NodeSource? Find(PeerKey source) => _nodes.GetValueOrDefault(source);

    /// <summary>Returns an endpoint of each readable node that may have a height, the highest head first.</summary>
    public IEnumerable<BlockEndpoint> EndpointsOf(ulong chainId, ulong number) => _nodes.Values
        .Where(node => node.Setup.ChainId == chainId && node.Problem is null && number <= node.Highest)
        .OrderByDescending(static node => node.Head)
        .Select(static node => node.Rpc ?? node.Engine);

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

    public void Dispose() => _rpc.Dispose();
}
