using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Discovery.Sessions;
using OpSync.Devp2p.Discovery.Table;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery.Table;

public class LookupTests
{
    private static readonly NodeContact[] Nodes = [.. Enumerable.Range(0, 300).Select(Contact)];
    private static readonly Hash32 Target = new(Seeds.Create(9).NextBytes(32));

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public void Lookup_reaches_at_least_three_quarters_of_the_closest_responsive_nodes(int silentPercent)
    {
        Random random = Seeds.Create(silentPercent);
        HashSet<Hash32> silent = [.. Nodes.Skip(3).Where(_ => random.Next(100) < silentPercent).Select(static n => n.Key.Id)];
        Lookup lookup = new(Target, Nodes.Take(3));
        HashSet<Hash32> answered = [];
        Queue<NodeContact> inFlight = new();
        while (!lookup.IsDone)
        {
            while (lookup.TakeNext(static _ => true) is { } next) inFlight.Enqueue(next);
            Assert.InRange(inFlight.Count, 1, 3);
            NodeContact node = inFlight.Dequeue();
            int[] distances = lookup.DistancesFrom(node.Key.Id);
            bool isAnswered = !silent.Contains(node.Key.Id);
            IEnumerable<NodeContact> known =
                Nodes.Where(n => distances.Contains(NodeDistance.Between(n.Key.Id, node.Key.Id).Bits));
            foreach (NodeContact named in known.Take(isAnswered ? 16 : 0)) lookup.Add(named);
            lookup.End(node.Key.Id, isAnswered);
            if (isAnswered) answered.Add(node.Key.Id);
        }

        IEnumerable<Hash32> closest =
            Nodes.Select(static n => n.Key.Id).Except(silent).OrderBy(static id => NodeDistance.Between(id, Target));
        Assert.InRange(answered.Intersect(closest.Take(Lookup.Width)).Count(), Lookup.Width * 3 / 4, Lookup.Width);
        Assert.InRange(answered.Count, Lookup.Width, 64);
    }

    [Fact]
    public void Busy_nodes_are_skipped_and_queried_later()
    {
        Lookup lookup = new(Target, Nodes.Take(1));
        Assert.Null(lookup.TakeNext(static _ => false));
        Assert.False(lookup.IsDone);
        NodeContact? node = lookup.TakeNext(static _ => true);
        Assert.NotNull(node);
        Assert.Equal(Nodes[0], node);
        lookup.End(node.Key.Id, hasResponse: false);
        Assert.True(lookup.IsDone);
    }

    [Fact]
    public void Peer_returning_ever_closer_nodes_cannot_prolong_a_lookup_indefinitely()
    {
        Lookup lookup = new(Target, Nodes.OrderByDescending(static n => NodeDistance.Between(n.Key.Id, Target)).Take(1));
        Queue<NodeContact> next = new(Nodes.OrderByDescending(static n => NodeDistance.Between(n.Key.Id, Target)).Skip(1));
        int asked = 0;
        for (; lookup.TakeNext(static _ => true) is { } node; asked++)
        {
            lookup.Add(next.Dequeue());
            lookup.End(node.Key.Id, hasResponse: true);
        }

        Assert.Equal((64, true), (asked, lookup.IsDone));
    }

    [Fact]
    public void Nodes_are_queried_for_three_neighboring_distances()
    {
        foreach (NodeContact node in Nodes)
        {
            int best = NodeDistance.Between(node.Key.Id, Target).Bits;
            int[] distances = new Lookup(Target, []).DistancesFrom(node.Key.Id);
            Assert.Equal((best, 3), (distances[0], distances.Distinct().Count()));
            Assert.All(distances, d => Assert.InRange(d, Math.Max(1, best - 2), Math.Min(256, best + 2)));
        }
    }

    private static NodeContact Contact(int number)
    {
        using NodeKey key = Keys.Create(6_000 + number);
        return new NodeContact(key.PublicKey, new UdpAddress((UInt128)number, 30303));
    }
}
