using OpSync.Devp2p.Discovery;
using OpSync.Devp2p.Tests.Discovery.Kit;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery;

/// <summary>Two nodes, datagram by datagram.</summary>
public class SessionTests
{
    private static readonly TimeSpan Beat = TimeSpan.FromMilliseconds(100);

    [Fact]
    public void Simultaneous_handshakes_need_no_further_handshake()
    {
        using CoreNode a = new(1, "20.0.0.1:30303"), b = new(2, "20.1.0.1:30303");
        a.Core.AddBootnode(b.Contact);
        b.Core.AddBootnode(a.Contact);

        // Each step delivers what both sent in the previous step, so their packets cross in transit.
        List<Datagram> way = [];
        int handshakes = 0;
        for (TimeSpan now = default; now < TimeSpan.FromSeconds(20); now += Beat)
        {
            List<Datagram> next = [.. a.Tick(now), .. b.Tick(now)];
            foreach (Datagram datagram in way) next.AddRange((datagram.To == a.Address ? a : b).Receive(datagram, now));
            handshakes += next.Count(static d => d.Bytes.Length == Devp2p.Discovery.Wire.Packet.SizeMin);
            way = next;
        }

        Assert.Equal(2, handshakes);
        Assert.Equal((1, 1), (a.Core.Status.Proven, b.Core.Status.Proven));
    }

    [Fact]
    public void Session_is_established_again_after_a_peer_restarts_without_its_session_keys()
    {
        using CoreNode a = new(1, "20.0.0.1:30303"), b = new(2, "20.1.0.1:30303"), again = new(2, "20.1.0.1:30303");
        a.Core.AddBootnode(b.Contact);
        Run(a, b, default, TimeSpan.FromSeconds(5));
        Assert.Equal((1, 1), (a.Core.Status.Proven, b.Core.Status.Proven));

        Run(a, again, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(60));
        Assert.Equal((1, 1), (a.Core.Status.Proven, again.Core.Status.Proven));
    }

    [Fact]
    public void Updated_record_is_fetched_by_nodes_that_have_the_old_one()
    {
        DiscoveryOptions options = new() { RecheckTime = TimeSpan.FromSeconds(10) };
        using CoreNode a = new(1, "20.0.0.1:30303", options), b = new(2, "20.1.0.1:30303", options);
        a.Core.AddBootnode(b.Contact);
        Run(a, b, default, TimeSpan.FromSeconds(5));
        a.Core.TakeFound();

        Assert.True(b.Core.Local.Change(static entries => entries.SetOpStack(10)));
        Assert.False(b.Core.Local.Change(static entries => entries.SetOpStack(10)));
        Run(a, b, TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30));
        Assert.Contains(a.Core.TakeFound(), static r => r.OpStackChainId == 10);
    }

    [Fact]
    public void Bootnodes_are_retried_with_increasing_backoff()
    {
        using CoreNode a = new(1, "20.0.0.1:30303"), silent = new(2, "20.1.0.1:30303");
        a.Core.AddBootnode(silent.Contact);
        List<int> asked = [];
        for (TimeSpan now = default; now < TimeSpan.FromMinutes(20); now += Beat)
            if (a.Tick(now).Count > 0) asked.Add((int)now.TotalSeconds);

        Assert.Equal([0, 1, 3, 7, 15, 31, 63, 127, 255, 511, 811, 1111], asked);
    }

    [Fact]
    public void Bootnode_returns_to_the_routing_table_after_an_outage()
    {
        using CoreNode a = new(1, "20.0.0.1:30303"), bootnode = new(2, "20.1.0.1:30303");
        TimeSpan outageStart = TimeSpan.FromSeconds(10), outageEnd = TimeSpan.FromSeconds(30);
        a.Core.AddBootnode(bootnode.Contact);
        Run(a, bootnode, default, outageStart);
        for (TimeSpan now = outageStart; now < outageEnd; now += Beat) a.Tick(now);
        Assert.Empty(a.Core.TableRecords);

        Run(a, bootnode, outageEnd, outageEnd + TimeSpan.FromMinutes(1));

        Assert.Equal(bootnode.Record.Id, Assert.Single(a.Core.TableRecords).Id);
    }

    private static void Run(CoreNode a, CoreNode b, TimeSpan from, TimeSpan until)
    {
        for (TimeSpan now = from; now < until; now += Beat)
        {
            Queue<Datagram> way = new([.. a.Tick(now), .. b.Tick(now)]);
            while (way.TryDequeue(out Datagram? datagram))
                (datagram.To == a.Address ? a : b).Receive(datagram, now).ForEach(way.Enqueue);
        }
    }
}
