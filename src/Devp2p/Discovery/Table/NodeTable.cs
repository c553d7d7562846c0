using OpSync.Codec.Primitives;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;

namespace OpSync.Devp2p.Discovery.Table;

/// <summary>The nodes we know, sorted by their distance to us (discv5-theory, "Node Table"). Not thread-safe.</summary>
/// <remarks>
/// <code>
/// distance in bits   256  255  254  ...  241   240 and less      half of all nodes are at 256, a quarter at 255, and so on
/// bucket              16   15   14  ...    1        0            each 16 nodes, and 10 that wait for a place
/// </code>
/// Of one site only a few nodes are taken, so that nobody fills the table from a rented subnet.
/// </remarks>
internal sealed class NodeTable(Hash32 self, TimeSpan recheckTime)
{
    /// <summary>Nodes of a bucket; as many are told of in one answer.</summary>
    public const int BucketSize = 16;

    private const int BucketCount = 17, ReplacementsMax = 10;

    /// <summary>Nodes of one site, a /24 of IPv4 or a /48 of IPv6, in a bucket and in the whole table.</summary>
    private const int SubnetInBucketMax = 2, SubnetInTableMax = 10;

    /// <summary>A proven node is dropped after so many requests in a row without an answer: packets get lost.</summary>
    private const int FailuresMax = 2;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private readonly Bucket[] _buckets = [.. Enumerable.Range(0, BucketCount).Select(static _ => new Bucket())];

    public int Count => _buckets.Sum(static b => b.Nodes.Count);

    /// <summary>Nodes that have answered.</summary>
    public IEnumerable<TableNode> Verified => Nodes.Where(static n => n.IsVerified);

    private IEnumerable<TableNode> Nodes => _buckets.SelectMany(static b => b.Nodes);

    public TableNode? Find(Hash32 id) => Find(BucketOf(id).Nodes, id);

    /// <summary>Takes in a node, or its newer record.</summary>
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

    /// <summary>A node has answered from an address.</summary>
    /// <param name="isChecked">It was PING, which need not be repeated soon.</param>
    public void MarkVerified(SessionKey at, bool isChecked, TimeSpan now)
    {
        if (Find(at.Node) is not { } node || node.Address != at.Address) return;
        (node.IsVerified, node.Failures) = (true, 0);
        if (isChecked) node.CheckAt = now + recheckTime;
    }

    /// <summary>A node has not answered. If it goes, the one that has waited least takes its place.</summary>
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

    /// <summary>The node to send PING next: one that never answered, else the one due longest; null where none is due.</summary>
    public TableNode? FindDue(TimeSpan now) => Nodes.Where(n => n.CheckAt <= now).MinBy(static n => (n.IsVerified, n.CheckAt));

    /// <summary>The nodes closest to an id, the closest first.</summary>
    public IEnumerable<TableNode> Closest(Hash32 target, int count) =>
        Nodes.OrderBy(n => NodeDistance.Between(n.Record.Id, target)).Take(count);

    /// <summary>Proven nodes at a distance from us, for somebody who can reach them.</summary>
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

        public int CountOf(UInt128 subnet) => Nodes.Count(n => n.Address.Subnet == subnet) + Replacements.Count(n => n.Address.Subnet == subnet);
    }
}
