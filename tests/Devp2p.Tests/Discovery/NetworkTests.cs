using OpSync.Codec.Primitives;
using OpSync.Devp2p.Tests.Discovery.Kit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery;

/// <summary>Many nodes on a network in memory, whose delays and losses come from a seed.</summary>
public class NetworkTests
{
    private const int Count = 50;

    [Long]
    [Fact]
    public void Fifty_nodes_discover_each_other_from_one_bootnode_despite_packet_loss()
    {
        // One in five knows its own address. The others learn it from the nodes that they query.
        CoreNode[] nodes =
            [.. Enumerable.Range(0, Count).Select(static n => new CoreNode(1_000 + n, $"20.{n}.0.1:30303", isKnown: n % 5 == 0))];
        Dictionary<string, CoreNode> byAddress = nodes.ToDictionary(static n => n.Address.ToString());
        HashSet<Hash32>[] found = [.. nodes.Select(static _ => new HashSet<Hash32>())];
        PriorityQueue<Datagram, (TimeSpan, int)> network = new();
        Random random = Seeds.Create(1);
        int sent = 0;
        foreach (CoreNode node in nodes[1..]) node.Core.AddBootnode(nodes[0].Contact);

        TimeSpan now = default;
        for (; found.Any(static f => f.Count < Count - 1); now += TimeSpan.FromMilliseconds(100))
        {
            Assert.True(now < TimeSpan.FromMinutes(10), $"Found so far: {string.Join(' ', found.Select(static f => f.Count))}.");
            while (network.TryPeek(out Datagram? datagram, out (TimeSpan At, int) due) && due.At <= now)
            {
                network.Dequeue();
                Post(byAddress[datagram.To.ToString()].Receive(datagram, due.At), due.At);
            }

            foreach (CoreNode node in nodes) Post(node.Tick(now), now);
            for (int i = 0; i < Count; i++) found[i].UnionWith(nodes[i].Core.TakeFound().Select(static r => r.Id));
        }

        Assert.Equal(nodes.Select(static n => n.Address.ToEndPoint()), nodes.Select(static n => n.Record.GetUdp()));
        Assert.InRange(nodes.Min(static n => n.Core.Status.Proven), Count / 2, Count - 1);
        Assert.InRange(sent / Count / now.TotalSeconds, 1, 30);   // packets per second
        foreach (CoreNode node in nodes) node.Dispose();

        void Post(List<Datagram> datagrams, TimeSpan at)
        {
            foreach (Datagram datagram in datagrams)
            {
                sent++;
                if (random.Next(10) > 0) network.Enqueue(datagram, (at + TimeSpan.FromMilliseconds(random.Next(5, 150)), sent));
            }
        }
    }
}
