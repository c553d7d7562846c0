using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Table;

/// <summary>
/// Kademlia routing table, ordered by distance to the local node (discv5-theory, "Node Table"). Not thread-safe.
/// </summary>
/// <remarks>
/// <code>
/// distance in bits   256  255  254  ...  241   240 and less      half of all nodes are at 256, a quarter at 255, and so on
/// bucket              16   15   14  ...    1        0            each has 16 nodes and 10 replacements
/// </code>
/// Nodes per subnet are limited, so that an attacker cannot fill the table from a rented subnet.
/// </remarks>
internal sealed class NodeTable(Hash32 self, TimeSpan recheckTime)
{
    /// <summary>Nodes per bucket, and per response.</summary>
    public const int BucketSize = 16;

    private const int BucketCount = 17;
    private const int ReplacementsMax = 10;

    /// <summary>Maximum number of nodes from one IPv4 /24 or IPv6 /48 in a bucket.</summary>
    private const int SubnetInBucketMax = 2;

    /// <summary>Maximum number of nodes from one such subnet in the table.</summary>
    private const int SubnetInTableMax = 10;

    /// <summary>Consecutive timeouts after which a verified node is dropped. Allows for packet loss.</summary>
    private const int FailuresMax = 2;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private readonly Bucket[] _buckets = [.. Enumerable.Range(0, BucketCount).Select(static _ => new Bucket())];

    public int Count => _buckets.Sum(static b => b.Nodes.Count);

    /// <summary>Nodes that have responded.</summary>
    public IEnumerable<TableNode> Verified => Nodes.Where(static n => n.IsVerified);

    private IEnumerable<TableNode> Nodes => _buckets.SelectMany(static b => b.Nodes);

    public TableNode? Find(Hash32 id) => Find(BucketOf(id).Nodes, id);

    /// <summary>Adds a node or updates its record.</summary>
    public void Add(NodeRecord record, UdpAddress address, TimeSpan now)
    {
        if (record.Id == self) return;
        Bucket bucket = BucketOf(record.Id);
        if ((Find(bucket.Nodes, record.Id) ?? Find(bucket.Replacements, record.Id)) is { } known)
        {
            known.Renew(record, address, now);
            return;
        }

        if (address.Reach == AddressReach.Public && ExceedsSubnetLimit(bucket, address)) return;
        TableNode node = new(record, address, now);
        if (bucket.Nodes.Count < BucketSize)
        {
            bucket.Nodes.Add(node);
            return;
        }

        if (bucket.Replacements.Count == ReplacementsMax) bucket.Replacements.RemoveAt(0);
        bucket.Replacements.Add(node);
    }

    /// <summary>Records that a node responded from an address.</summary>
    /// <param name="isChecked">True for a PING response, which postpones the next liveness check.</param>
    public void MarkVerified(SessionKey at, bool isChecked, TimeSpan now)
    {
        if (Find(at.Node) is not { } node || node.Address != at.Address) return;
        node.IsVerified = true;
        node.Failures = 0;
        if (isChecked) node.CheckAt = now + recheckTime;
    }

    /// <summary>Records a timeout. If the node is dropped, the most recent replacement takes its slot.</summary>
    public void Fail(SessionKey at, TimeSpan now)
    {
        if (Find(at.Node) is not { } node || node.Address != at.Address) return;
        node.CheckAt = now + RetryDelay;
        if (node.IsVerified && ++node.Failures < FailuresMax) return;
        Bucket bucket = BucketOf(at.Node);
        bucket.Nodes.Remove(node);
        if (bucket.Replacements.Count == 0) return;
        bucket.Nodes.Add(bucket.Replacements[^1]);
        bucket.Replacements.RemoveAt(bucket.Replacements.Count - 1);
    }

    /// <summary>Returns the next node to ping: unverified nodes first, then the most overdue. Null if none is due.</summary>
    public TableNode? FindDue(TimeSpan now) => Nodes.Where(n => n.CheckAt <= now).MinBy(static n => (n.IsVerified, n.CheckAt));

    /// <summary>The nodes closest to an id, the closest first.</summary>
    public IEnumerable<TableNode> Closest(Hash32 target, int count) =>
        Nodes.OrderBy(n => NodeDistance.Between(n.Record.Id, target)).Take(count);

    /// <summary>Returns the verified nodes at a distance that the requester can reach.</summary>
    public IEnumerable<NodeRecord> At(int distance, AddressReach reach) => _buckets[IndexOf(distance)].Nodes
        .Where(n => n.IsVerified && n.Address.Reach >= reach && DistanceOf(n.Record.Id) == distance).Select(static n => n.Record);

    private static TableNode? Find(List<TableNode> nodes, Hash32 id) => nodes.Find(n => n.Record.Id == id);

    private static int IndexOf(int distance) => Math.Max(0, distance - (NodeDistance.BitsMax + 1 - BucketCount));

    private bool ExceedsSubnetLimit(Bucket bucket, UdpAddress address) =>
        bucket.CountOf(address.Subnet) >= SubnetInBucketMax || _buckets.Sum(b => b.CountOf(address.Subnet)) >= SubnetInTableMax;

    private int DistanceOf(in Hash32 id) => NodeDistance.Between(self, id).Bits;

    private Bucket BucketOf(in Hash32 id) => _buckets[IndexOf(DistanceOf(id))];

    private sealed class Bucket
    {
        public List<TableNode> Nodes { get; } = [];

        public List<TableNode> Replacements { get; } = [];

        public int CountOf(UInt128 subnet) =>
            Nodes.Count(n => n.Address.Subnet == subnet) + Replacements.Count(n => n.Address.Subnet == subnet);
    }
}
