using OpSync.Libp2p.Protocols.Gossipsub;
using Xunit;
using static OpSync.Libp2p.Tests.Gossipsub.RouterHarness;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>Which peers receive a message or its announcement, and which are penalized for an invalid one.</summary>
public sealed class MessageTests
{
    /// <summary>Eight peers in the mesh, and others outside.</summary>
    private static RouterHarness Meshed(int others = 0, GossipVersion version = GossipVersion.V12, GossipScoring? scoring = null)
    {
        RouterHarness harness = new(new GossipsubOptions { Scoring = scoring ?? new GossipScoring() });
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 8), isOutbound: true, version);
        harness.Beat();
        harness.Connect(Enumerable.Range(9, others));
        return harness;
    }

    [Fact]
    public void Accepted_message_is_forwarded_to_the_mesh_except_to_its_senders()
    {
        RouterHarness harness = Meshed(others: 5);
        GossipFrame message = Message(1);
        Assert.Equal(GossipArrival.New, harness.Arrive(1, message, out _));
        Assert.Equal(GossipArrival.Duplicate, harness.Arrive(2, message, out _));
        Assert.Equal([3, 4, 5, 6, 7, 8], ReceiversOf(harness.Router.OnValidated(message, GossipVerdict.Accept, harness.Now)));
        Assert.Equal(GossipArrival.Duplicate, harness.Arrive(3, message, out _));
    }

    [Fact]
    public void Seen_message_is_treated_as_new_only_after_its_entry_expires()
    {
        RouterHarness harness = Meshed();
        harness.Pass(1, Message(1));
        harness.Beat(129);
        Assert.Equal(GossipArrival.Duplicate, harness.Arrive(2, Message(1), out _));
        harness.Beat();
        Assert.Equal(GossipArrival.New, harness.Arrive(2, Message(1), out _));
    }

    [Fact]
    public void Ignored_and_rejected_messages_are_not_forwarded_and_only_rejected_are_penalized()
    {
        RouterHarness harness = Meshed(scoring: new GossipScoring { InvalidFree = 1 });
        for (int i = 0; i < 10; i++) Assert.Empty(harness.Pass(1, Message(i), GossipVerdict.Ignore));
        Assert.Equal(0, harness.Router.ScoreOf(Peer(1), harness.Now));

        Assert.Empty(harness.Pass(1, Message(10), GossipVerdict.Reject));
        Assert.Equal(0, harness.Router.ScoreOf(Peer(1), harness.Now));   // a few are tolerated
        harness.Pass(1, Message(11), GossipVerdict.Reject);
        Assert.Equal(-10, harness.Router.ScoreOf(Peer(1), harness.Now));
        Assert.Equal([1], ToldBy<GossipCommand.Prune>(harness.Beat()));
        harness.Pass(1, Message(12), GossipVerdict.Reject);
        harness.Pass(1, Message(13), GossipVerdict.Reject);
        Assert.Equal(GossipArrival.Unwanted, harness.Arrive(1, Message(14), out _));   // graylisted
        Assert.DoesNotContain(Message(13).Id, harness.Beat().OfType<GossipCommand.IHave>().SelectMany(static h => h.Ids));
    }

    [Fact]
    public void Every_sender_of_a_rejected_message_is_penalized()
    {
        RouterHarness harness = Meshed(scoring: new GossipScoring { InvalidFree = 1 });
        for (int i = 0; i < 2; i++)
        {
            GossipFrame message = Message(i);
            harness.Arrive(1, message, out _);
            harness.Arrive(2, message, out _);
            harness.Router.OnValidated(message, GossipVerdict.Reject, harness.Now);
            harness.Arrive(3, message, out _);
        }
        Assert.All([1, 2, 3], peer => Assert.Equal(-10, harness.Router.ScoreOf(Peer(peer), harness.Now)));
    }

    [Fact]
    public void Recent_messages_are_announced_to_peers_outside_the_mesh_only_and_three_times()
    {
        RouterHarness harness = Meshed(others: 5);
        harness.Pass(1, Message(1));
        for (int beat = 0; beat < 3; beat++)
        {
            IReadOnlyList<GossipCommand> commands = harness.Beat();
            Assert.Equal([9, 10, 11, 12, 13], ToldBy<GossipCommand.IHave>(commands));
            Assert.All(commands.OfType<GossipCommand.IHave>(), static h => Assert.Equal([IdOf(1)], h.Ids));
        }
        Assert.Empty(ToldBy<GossipCommand.IHave>(harness.Beat()));
    }

    [Theory]
    [InlineData(20, 6)]
    [InlineData(40, 10)]
    public void Announcements_go_to_a_quarter_of_non_mesh_peers_but_at_least_six(int others, int reported)
    {
        RouterHarness harness = Meshed(others);
        harness.Pass(1, Message(1));
        Assert.Equal(reported, ToldBy<GossipCommand.IHave>(harness.Beat()).Length);
    }

    [Fact]
    public void Message_is_served_on_request_up_to_three_times_and_for_twelve_heartbeats()
    {
        RouterHarness harness = Meshed(others: 2);
        harness.Pass(1, Message(1));
        for (int i = 0; i < 3; i++) Assert.Equal([9], ReceiversOf(Ask(9)));
        Assert.Empty(Ask(9));
        harness.Beat(11);
        Assert.Equal([10], ReceiversOf(Ask(10)));
        harness.Beat();
        Assert.Empty(Ask(10));

        IReadOnlyList<GossipCommand> Ask(int peer) => harness.Deliver(peer, static rpc => rpc.IWants.Add(IdOf(1)));
    }

    [Fact]
    public void Announced_messages_are_requested_unless_already_seen()
    {
        RouterHarness harness = Meshed(others: 1);
        harness.Pass(1, Message(1));
        GossipCommand.IWant want = Assert.IsType<GossipCommand.IWant>(Assert.Single(Announce(harness, 9, 1, 2, 3, 2)));
        Assert.Equal([IdOf(2), IdOf(3)], want.Ids);
        Assert.Empty(harness.Deliver(9, static rpc => rpc.IHaves.Add(("/other", [IdOf(4)]))));
    }

    [Fact]
    public void Ihave_count_and_id_limits_are_enforced_per_peer_and_reset_at_each_heartbeat()
    {
        RouterHarness harness = Meshed(others: 2);
        for (int i = 0; i < 10; i++) Assert.Single(Announce(harness, 9, 100 + i));
        Assert.Equal([new GossipCommand.Refused("IHavesMax")], Announce(harness, 9, 110));
        IReadOnlyList<GossipCommand> commands = Announce(harness, 10, [.. Enumerable.Range(1_000, 6_000)]);
        Assert.Equal(5_000, commands.OfType<GossipCommand.IWant>().Single().Ids.Count);
        Assert.Equal([new GossipCommand.Refused("IHaveIdsMax")], Announce(harness, 10, 7_000));
        harness.Beat();
        Assert.Single(Announce(harness, 9, 110));
        Assert.Single(Announce(harness, 10, 7_000));
    }

    [Fact]
    public void Peer_is_penalized_only_if_messages_requested_after_its_ihave_never_arrive()
    {
        RouterHarness harness = Meshed(others: 2);
        for (int i = 0; i < 8; i++)
        {
            Announce(harness, 9, 100 + i);
            Announce(harness, 10, 200 + i);
            harness.Pass(1, Message(200 + i));   // from any peer
        }
        Assert.Equal(8, harness.Router.PromiseCount);
        harness.Beat(5);
        Assert.Equal(0, harness.Router.ScoreOf(Peer(9), harness.Now));
        Assert.Empty(harness.Beat().OfType<GossipCommand.Report>());
        Assert.True(harness.Router.ScoreOf(Peer(9), harness.Now) < -30);
        Assert.Equal(0, harness.Router.ScoreOf(Peer(10), harness.Now));
        Assert.Equal(0, harness.Router.PromiseCount);

        harness.Beat(2 * 60);
        Assert.Equal(0, harness.Router.ScoreOf(Peer(9), harness.Now));
    }

    [Fact]
    public void Large_message_triggers_idontwant_to_the_mesh_before_validation()
    {
        RouterHarness harness = Meshed();
        harness.Arrive(1, Message(1, size: 1_023), out IReadOnlyList<GossipCommand> commands);
        Assert.Empty(commands);
        harness.Arrive(1, Message(2, size: 1_024), out commands);
        Assert.Equal([2, 3, 4, 5, 6, 7, 8], ToldBy<GossipCommand.IDontWant>(commands));
        harness.Arrive(2, Message(2, size: 1_024), out commands);
        Assert.Empty(commands);

        harness = Meshed(version: GossipVersion.V11);
        harness.Arrive(1, Message(2, size: 1_024), out commands);
        Assert.Empty(commands);
    }

    [Fact]
    public void Idontwant_suppresses_a_message_for_three_heartbeats()
    {
        RouterHarness harness = Meshed();
        harness.Deliver(2, static rpc => rpc.IDontWants.AddRange([IdOf(1), IdOf(2)]));
        Assert.Equal([3, 4, 5, 6, 7, 8], harness.Pass(1, Message(1)));
        Assert.False(harness.Router.Wants(Peer(2), IdOf(2)));
        harness.Beat(3);
        Assert.Equal([2, 3, 4, 5, 6, 7, 8], harness.Pass(1, Message(2)));
    }

    [Fact]
    public void Floodsub_peer_receives_every_message_and_is_never_grafted()
    {
        RouterHarness harness = Meshed();
        harness.Connect([20], version: GossipVersion.Floodsub);
        Assert.Equal([2, 3, 4, 5, 6, 7, 8, 20], harness.Pass(1, Message(1)));
        Assert.Empty(harness.Beat());
        Assert.Equal([1, 2, 3, 4, 5, 6, 7, 8], harness.Pass(20, Message(2)));
    }

    [Fact]
    public void Published_message_is_sent_once_and_also_to_non_mesh_peers_if_the_mesh_is_small()
    {
        RouterHarness harness = new();
        harness.Router.Subscribe(Topic, harness.Now);
        harness.Connect(Enumerable.Range(1, 12));   // no heartbeat yet, so the mesh is empty
        Assert.True(harness.Router.Publish(Message(1), harness.Now, out IReadOnlyList<GossipCommand> commands));
        Assert.Equal(8, ReceiversOf(commands).Distinct().Count());
        Assert.False(harness.Router.Publish(Message(1), harness.Now, out commands));
        Assert.Empty(commands);
        Assert.Equal(GossipArrival.Duplicate, harness.Arrive(1, Message(1), out _));
    }

    [Fact]
    public void Fanout_peers_are_reused_until_they_expire_and_become_the_mesh_on_subscribe()
    {
        RouterHarness harness = new();
        harness.Connect(Enumerable.Range(1, 20));
        int[] first = Publish(1);
        Assert.Equal(8, first.Length);
        harness.Beat(48);
        Assert.Equal(first, Publish(2));
        Assert.Equal(GossipArrival.Unwanted, harness.Arrive(1, Message(3), out _));
        harness.Router.Subscribe(Topic, harness.Now);
        Assert.Equal(first, harness.Mesh);

        harness = new RouterHarness();
        harness.Connect([1]);
        Publish(1);
        harness.Beat(49);
        Assert.Null(harness.Router.Find(Topic));

        int[] Publish(int number)
        {
            Assert.True(harness.Router.Publish(Message(number), harness.Now, out IReadOnlyList<GossipCommand> commands));
            return ReceiversOf(commands);
        }
    }

    [Fact]
    public void Message_dropped_for_lack_of_capacity_is_new_when_resent()
    {
        RouterHarness harness = Meshed();
        GossipFrame message = Message(1, size: 5_000);
        GossipArrival arrival = harness.Router.OnMessage(
            Peer(1), Topic, message.Id, size: 5_000, hasCapacity: false, harness.Now, out IReadOnlyList<GossipCommand> commands);
        Assert.Equal(GossipArrival.NoRoom, arrival);
        Assert.Empty(commands);
        Assert.Equal(GossipArrival.New, harness.Arrive(2, message, out _));
    }

    private static IReadOnlyList<GossipCommand> Announce(RouterHarness harness, int peer, params int[] messages) =>
        harness.Deliver(peer, rpc => rpc.IHaves.Add((Topic, [.. messages.Select(IdOf)])));
}
