using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Sessions;

namespace OpSync.Devp2p.Discovery;

/// <summary>Schedules ENR requests to bootnodes: immediately, then with exponential backoff. Not thread-safe.</summary>
/// <remarks>Requests never stop, so that the node can rejoin after a network outage.</remarks>
internal sealed class Bootstrap
{
    private static readonly TimeSpan BackoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromMinutes(5);

    private readonly List<Entry> _nodes = [];

    /// <summary>Bootnodes that have responded.</summary>
    public IEnumerable<NodeContact> Live => _nodes.Where(static n => n.IsLive).Select(static n => n.Node);

    /// <summary>Adds a bootnode, or its new address.</summary>
    public void Add(NodeContact node)
    {
        if (_nodes.Exists(n => n.Node.SessionKey == node.SessionKey)) return;
        _nodes.RemoveAll(n => n.Node.Key.Id == node.Key.Id);
        _nodes.Add(new Entry(node));
    }

    public IEnumerable<NodeContact> TakeDue(Func<Hash32, bool> canRequest, TimeSpan now)
    {
        foreach (Entry entry in _nodes)
        {
            if (entry.NextRequestAt > now || !canRequest(entry.Node.Key.Id)) continue;
            entry.NextRequestAt = now + entry.Backoff;
            entry.Backoff = new Backoff(BackoffMin, BackoffMax).Next(entry.Backoff);
            yield return entry.Node;
        }
    }

    /// <summary>Records a response to an ENR request. If the node is a bootnode, postpones its next request.</summary>
    public void OnResponse(Hash32 node, TimeSpan now)
    {
        if (_nodes.Find(n => n.Node.Key.Id == node) is not { } entry) return;
        entry.IsLive = true;
        entry.Backoff = BackoffMin;
        entry.NextRequestAt = now + BackoffMax;
    }

    /// <summary>
    /// Records a timeout of any request. The routing table may drop the node for it, and only its ENR can add it again.
    /// </summary>
    public void OnTimeout(Hash32 node, TimeSpan now)
    {
        if (_nodes.Find(n => n.Node.Key.Id == node) is not { } entry) return;
        if (entry.NextRequestAt > now + entry.Backoff) entry.NextRequestAt = now + entry.Backoff;
    }

    private sealed class Entry(NodeContact node)
    {
        public NodeContact Node => node;

        public bool IsLive { get; set; }

        public TimeSpan NextRequestAt { get; set; }

        public TimeSpan Backoff { get; set; } = BackoffMin;
    }
}
