using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.TestKit;
using Xunit;
using static OpSync.Libp2p.Tests.Gossipsub.RouterHarness;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>The router's bounds hold for any peer behavior in any order.</summary>
public sealed class RouterStormTests
{
    private const int Peers = 60;
    private const int Messages = 400;

    private static readonly string[] Topics = ["/a", "/b", "/c", "/d", "/e", "/f"];

    private static readonly GossipsubOptions Options = new()
    {
        SeenMax = 100,
        HistoryBytesMax = 5_000,
        SubscriptionsMax = 4,
        GonePeersMax = 10,
        IDontWantsMax = 8,
        OpportunityBeats = 5,
    };

    [Long]
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Router_caches_and_meshes_stay_within_their_size_limits_under_random_events(int number)
    {
        Storm storm = new(Seeds.Create(number), number);
        for (int step = 0; step < Rounds.Of(20_000, 400_000); step++)
        {
            IReadOnlyList<GossipCommand> commands = storm.Step();
            foreach (GossipCommand.Notify command in commands.OfType<GossipCommand.Notify>())
                Assert.Contains(NumberOf(command.Peer), storm.Connected);
            Assert.All(ReceiversOf(commands), peer => Assert.Contains(peer, storm.Connected));
            storm.Check();
        }
    }

    [Fact]
    public void Equal_seeds_and_events_give_equal_commands()
    {
        Assert.Equal(Run(), Run());

        static List<string> Run()
        {
            Storm storm = new(new Random(5), seed: 5);
            return [.. Enumerable.Range(0, 3_000).SelectMany(_ => storm.Step()).Select(Describe)];
        }

        static string Describe(GossipCommand command) => command switch
        {
            GossipCommand.Send send => $"{send.Peer} {send.Message.Id}",
            GossipCommand.IHave have => $"{have.Peer} {string.Join(' ', have.Ids)}",
            GossipCommand.IWant want => $"{want.Peer} {string.Join(' ', want.Ids)}",
            _ => command.ToString(),
        };
    }

    /// <summary>A router and a generator of random events for it.</summary>
    private sealed class Storm(Random random, int seed)
    {
        private readonly RouterHarness _harness = new(Options, seed);
        private readonly HashSet<string> _subscribed = [];
        private readonly List<GossipFrame> _judging = [];
        private bool _isBeat;

        public HashSet<int> Connected { get; } = [];

        public IReadOnlyList<GossipCommand> Step()
        {
            GossipRouter router = _harness.Router;
            int peer = random.Next(Peers);
            string topic = Topics[random.Next(Topics.Length)];
            GossipFrame message = Message(random.Next(Messages), size: random.Next(4, 2_000), topic);
            _harness.Now += TimeSpan.FromMilliseconds(random.Next(30));
            _isBeat = false;
            IReadOnlyList<GossipCommand> commands;
            switch (random.Next(14))
            {
                case 0:
                    Connected.Add(peer);
                    return router.Connect(Peer(peer), (GossipVersion)random.Next(4), random.Next(3) == 0);
                case 1 when random.Next(3) == 0:
                    Connected.Remove(peer);
                    router.Disconnect(Peer(peer), _harness.Now);
                    return [];
                case 2 when random.Next(5) == 0:
                    _subscribed.Add(topic);
                    return router.Subscribe(topic, _harness.Now);
                case 3 when random.Next(20) == 0:
                    _subscribed.Remove(topic);
                    return router.Unsubscribe(topic, _harness.Now);
                case 4 when Connected.Contains(peer):
                    return router.Restart(Peer(peer), isInbound: random.Next(2) == 0);
                case 5:
                    router.Publish(message, _harness.Now, out commands);
                    return commands;
                case 6:
                    _isBeat = true;
                    return _harness.Beat();
                case 7 when _judging.Count > 0:
                    message = _judging[^1];
                    _judging.RemoveAt(_judging.Count - 1);
                    return router.OnValidated(message, (GossipVerdict)(random.Next(20) / 9), _harness.Now);
                case 8 or 9 when Connected.Contains(peer):
                    bool hasRoom = random.Next(9) > 0;
                    GossipArrival arrival = router.OnMessage(
                        Peer(peer), topic, message.Id, message.Data.Length, hasRoom, _harness.Now, out commands);
                    if (arrival == GossipArrival.New) _judging.Add(message);
                    return commands;
                default:
                    return Connected.Contains(peer) ? _harness.Deliver(peer, rpc => Fill(rpc, topic)) : [];
            }
        }

        public void Check()
        {
            GossipRouter router = _harness.Router;
            Assert.InRange(router.SeenCount, 0, Options.SeenMax);
            Assert.InRange(router.HistoryBytes, 0, Options.HistoryBytesMax);
            Assert.InRange(router.PeerCount, Connected.Count, Connected.Count + Options.GonePeersMax);
            Assert.InRange(router.PromiseCount, 0, Peers * Options.IHavesMax * 7);
            foreach (string name in Topics)
            {
                if (router.Find(name) is not { } topic)
                {
                    Assert.DoesNotContain(name, _subscribed);
                    continue;
                }
                Assert.Equal(_subscribed.Contains(name), topic.IsSubscribed);
                Assert.Subset(topic.Subscribers, topic.Mesh);
                Assert.All(topic.Subscribers, p => Assert.True(p.IsConnected && p.Topics.Contains(name)));
                Assert.All(topic.Subscribers, static p => Assert.InRange(p.Topics.Count, 1, Options.SubscriptionsMax));
                if (_isBeat && topic.IsSubscribed)
                {
                    // Peers grafted by special rules may exceed the limit until the next heartbeat.
                    Assert.InRange(topic.Mesh.Count, 0, Options.MeshSizeMax + Options.MeshOutboundMin + 2);
                    Assert.All(topic.Mesh, p => Assert.True(p.Score(_harness.Now) >= 0));
                }
            }
        }

        private void Fill(GossipRpc rpc, string topic)
        {
            if (random.Next(2) == 0) rpc.Subscriptions.Add((topic, random.Next(4) > 0));
            if (random.Next(3) == 0) rpc.Grafts.Add(topic);
            if (random.Next(9) == 0) rpc.Prunes.Add((topic, TimeSpan.FromSeconds(random.Next(20))));
            if (random.Next(3) == 0) rpc.IHaves.Add((topic, [IdOf(random.Next(Messages)), IdOf(random.Next(Messages))]));
            if (random.Next(3) == 0) rpc.IWants.Add(IdOf(random.Next(Messages)));
            if (random.Next(3) == 0) rpc.IDontWants.Add(IdOf(random.Next(Messages)));
        }
    }
}
