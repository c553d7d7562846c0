using OpSync.Libp2p.Protocols.Gossipsub;
using Xunit;
using static OpSync.Libp2p.Tests.Gossipsub.RouterHarness;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>When peers join and leave a mesh.</summary>
public sealed class MeshTests
{
    [Fact]
    public void New_topic_grafts_a_full_mesh_and_announces_the_subscription_to_all_peers()
    {
        RouterHarness harness = new();
        harness.Connect(Enumerable.Range(1, 20));
        IReadOnlyList<GossipCommand> commands = harness.Router.Subscribe(Topic, harness.Now);
        Assert.Equal(Enumerable.Range(1, 20), ToldBy<GossipCommand.Subscription>(commands));
        Assert.Equal(8, harness.Mesh.Length);
        Assert.Equal(harness.Mesh, ToldBy<GossipCommand.Graft>(commands));
        Assert.Empty(ToldBy<GossipCommand.Graft>(harness.Beat()));
    }

    [Fact]
    public void Heartbeat_grafts_peers_only_while_the_mesh_has_fewer_than_six()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 5));
        Assert.Equal([1, 2, 3, 4, 5], ToldBy<GossipCommand.Graft>(harness.Beat()));
        harness.Connect([6, 7]);
        Assert.Equal([6, 7], ToldBy<GossipCommand.Graft>(harness.Beat()));
        harness.Connect(Enumerable.Range(8, 20));
        Assert.Empty(ToldBy<GossipCommand.Graft>(harness.Beat()));
        harness.Router.Disconnect(Peer(1), harness.Now);
        Assert.Empty(ToldBy<GossipCommand.Graft>(harness.Beat()));
        harness.Router.Disconnect(Peer(2), harness.Now);
        Assert.Equal(3, ToldBy<GossipCommand.Graft>(harness.Beat()).Length);
    }

    [Fact]
    public void Oversized_mesh_is_pruned_keeping_the_fastest_and_outbound_peers()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 12));
        harness.Connect(Enumerable.Range(13, 3), isOutbound: true);
        for (int peer = 1; peer <= 15; peer++) Assert.Empty(harness.Graft(peer));
        for (int i = 0; i < 40; i++) harness.Pass(from: 1 + i % 4, Message(i));
        Assert.Equal(15, harness.Mesh.Length);

        IReadOnlyList<GossipCommand> commands = harness.Beat();
        Assert.Equal(8, harness.Mesh.Length);
        Assert.Equal(Enumerable.Range(1, 15).Except(harness.Mesh), ToldBy<GossipCommand.Prune>(commands));
        Assert.All([1, 2, 3, 4], peer => Assert.Contains(peer, harness.Mesh));
        Assert.True(harness.Mesh.Count(static p => p > 12) >= 2);
        Assert.All(commands.OfType<GossipCommand.Prune>(), static p => Assert.Equal(TimeSpan.FromMinutes(1), p.Backoff));
    }

    [Fact]
    public void Full_mesh_accepts_grafts_only_from_outbound_peers()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 13));
        harness.Connect([14], isOutbound: true);
        for (int peer = 1; peer <= 12; peer++) Assert.Empty(harness.Graft(peer));
        Assert.Equal([13], ToldBy<GossipCommand.Prune>(harness.Graft(13)));
        Assert.Empty(harness.Graft(14));
    }

    [Fact]
    public void Mesh_of_inbound_peers_gets_outbound_peers_added()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 8));
        harness.Beat();
        harness.Connect(Enumerable.Range(9, 5), isOutbound: true);
        Assert.Equal(2, ToldBy<GossipCommand.Graft>(harness.Beat()).Count(static p => p > 8));
    }

    [Fact]
    public void Pruned_peer_is_grafted_again_only_after_its_backoff_and_some_slack()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect([1]);
        harness.Beat();
        harness.Deliver(1, static rpc => rpc.Prunes.Add((Topic, TimeSpan.FromSeconds(20))));
        Assert.Empty(harness.Mesh);
        harness.Beat(41);
        Assert.Empty(harness.Mesh);
        Assert.Equal([1], ToldBy<GossipCommand.Graft>(harness.Beat()));
    }

    [Fact]
    public void Backoff_survives_a_reconnect()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect([1]);
        harness.Deliver(1, static rpc => rpc.Prunes.Add((Topic, TimeSpan.Zero)));
        harness.Router.Disconnect(Peer(1), harness.Now);
        harness.Beat(10);
        harness.Connect([1]);
        harness.Beat(111);
        Assert.Empty(harness.Mesh);
        harness.Beat();
        Assert.Equal([1], harness.Mesh);
    }

    [Fact]
    public void Graft_during_backoff_is_rejected_and_lowers_the_score_for_minutes()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect([1]);
        harness.Beat();
        harness.Router.Expel(Peer(1), harness.Now);
        for (int i = 0; i < 3; i++)   // each counts twice this soon after the prune; six are tolerated
            Assert.IsType<GossipCommand.Prune>(Assert.Single(harness.Graft(1)));
        Assert.Equal(0, harness.Router.ScoreOf(Peer(1), harness.Now));
        Assert.Empty(harness.Graft(1).OfType<GossipCommand.Report>());
        Assert.True(harness.Router.ScoreOf(Peer(1), harness.Now) < harness.Options.Scoring.GraylistThreshold);
        Assert.Empty(harness.Graft(1));   // the peer is now ignored

        harness.Beat(2 * 60 * 3);
        Assert.Equal(0, harness.Router.ScoreOf(Peer(1), harness.Now));
        Assert.Equal([1], harness.Mesh);
    }

    [Fact]
    public void Unsubscribing_prunes_with_a_short_backoff()
    {
        RouterHarness harness = new();
        harness.Connect([1, 2]);
        harness.Router.Subscribe(Topic, harness.Now);
        IReadOnlyList<GossipCommand> commands = harness.Router.Unsubscribe(Topic, harness.Now);
        Assert.Equal([1, 2], ToldBy<GossipCommand.Prune>(commands));
        Assert.All(commands.OfType<GossipCommand.Prune>(), static p => Assert.Equal(TimeSpan.FromSeconds(10), p.Backoff));
        Assert.All(commands.OfType<GossipCommand.Subscription>(), static s => Assert.False(s.IsOn));
        Assert.Null(harness.Router.Find(Topic));
        Assert.Empty(harness.Graft(1));   // no response for a topic that we do not subscribe to

        harness.Router.Subscribe(Topic, harness.Now);
        harness.Beat(21);
        Assert.Empty(harness.Mesh);
        harness.Beat();
        Assert.Equal([1, 2], harness.Mesh);
    }

    [Fact]
    public void Peer_whose_stream_restarts_is_resent_subscriptions_and_grafted_again()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect([1]);
        harness.Beat();
        Assert.Equal([1], ToldBy<GossipCommand.Subscription>(harness.Router.Restart(Peer(1), isInbound: false)));
        Assert.Equal([1], ToldBy<GossipCommand.Graft>(harness.Beat()));
        Assert.Equal([1], ToldBy<GossipCommand.Subscription>(harness.Router.Restart(Peer(1), isInbound: true)));
        Assert.Empty(ToldBy<GossipCommand.Graft>(harness.Beat()));   // its subscriptions were cleared
        harness.Deliver(1, static rpc => rpc.Subscriptions.Add((Topic, true)));
        Assert.Equal([1], ToldBy<GossipCommand.Graft>(harness.Beat()));
    }

    [Fact]
    public void Underperforming_mesh_grafts_better_peers_opportunistically()
    {
        RouterHarness harness = new(new GossipsubOptions { OpportunityBeats = 4 });
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 8), isOutbound: true);
        harness.Beat();
        harness.Connect([9, 10, 11]);
        harness.Pass(from: 9, Message(1));
        harness.Beat(2);
        Assert.Equal([9], ToldBy<GossipCommand.Graft>(harness.Beat()));
    }
}
