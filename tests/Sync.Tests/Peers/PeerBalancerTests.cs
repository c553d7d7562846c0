using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Silos that exchange peers, each with its own balancer.</summary>
public sealed class PeerBalancerTests
{
    [Theory]
    [InlineData(new[] { 6, 0, 0 }, new[] { 2, 2, 2 }, 4)]
    [InlineData(new[] { 3, 3, 0 }, new[] { 2, 2, 2 }, 2)]
    [InlineData(new[] { 2, 2, 2, 0 }, new[] { 1, 2, 2, 1 }, 1)]   // all three make an offer at the same time
    [InlineData(new[] { 2, 1, 1 }, new[] { 2, 1, 1 }, 0)]
    [InlineData(new[] { 1, 0 }, new[] { 1, 0 }, 0)]
    public void Peers_are_spread_evenly_with_the_fewest_moves(int[] before, int[] after, int moves)
    {
        Cluster cluster = new(before);

        cluster.Run(seconds: 600);

        Assert.Equal(after, cluster.Counts);
        Assert.Equal(moves, cluster.Moves);
    }

    [Fact]
    public void Peer_that_no_other_silo_reaches_stays_and_the_others_move()
    {
        Cluster cluster = new([4, 0]) { Reaches = static (_, peer) => peer is not ("0-0" or "0-1") };

        cluster.Run(seconds: 10);

        Assert.Equal(["0-0", "0-1"], cluster.Peers[0]);
    }

    [Fact]
    public void Silo_that_reaches_no_peer_is_passed_over_and_retried_after_the_delay()
    {
        Cluster cluster = new([6, 0, 0]) { Reaches = static (silo, _) => silo != 1 };
        cluster.Run(seconds: 30);
        Assert.Equal([3, 0, 3], cluster.Counts);

        cluster.Reaches = static (_, _) => true;
        cluster.Run(seconds: 10);
        Assert.Equal([3, 0, 3], cluster.Counts);

        cluster.Run((int)PeerBalancer.RetryDelay.TotalSeconds);
        Assert.Equal([2, 2, 2], cluster.Counts);
    }

    [Fact]
    public void Disconnected_peers_count_only_during_the_grace_period_and_never_move()
    {
        Cluster cluster = new([2, 2]);
        cluster.Run(seconds: 1);
        cluster.Disconnected.UnionWith(cluster.Peers[1]);

        cluster.Run((int)PeerBalancer.DisconnectGracePeriod.TotalSeconds - 1);
        Assert.Equal(0, cluster.Moves);

        cluster.Run(seconds: 10);
        Assert.Equal(["1-0", "1-1", "0-0"], cluster.Peers[1]);
    }

    [Fact]
    public void Accepted_peer_that_never_arrives_stops_counting()
    {
        PeerBalancer balancer = new();
        Assert.True(balancer.TryReserve("lost", senderCount: 2, TimeSpan.Zero));
        Assert.False(balancer.TryReserve("next", senderCount: 2, TimeSpan.Zero));

        balancer.Observe([], PeerBalancer.ReservationTimeout);

        Assert.True(balancer.TryReserve("next", senderCount: 2, PeerBalancer.ReservationTimeout));
    }

    [Fact]
    public void Peer_that_may_yet_arrive_is_no_reason_to_offer_another()
    {
        PeerBalancer balancer = new();
        balancer.Observe([new HostedPeer("own", [], IsOpSync: true, IsConnected: true)], TimeSpan.Zero);

        Assert.True(balancer.TryReserve("offered", senderCount: 5, TimeSpan.Zero));

        Assert.Null(balancer.Propose(new Dictionary<string, int> { ["empty"] = 0 }, TimeSpan.Zero));
    }

    private sealed class Cluster(int[] counts)
    {
        private readonly PeerBalancer[] _silos = [.. counts.Select(static _ => new PeerBalancer())];
        private TimeSpan _now;

        public List<string>[] Peers { get; } =
            [.. counts.Select(static (count, silo) => Enumerable.Range(0, count).Select(i => $"{silo}-{i}").ToList())];

        public HashSet<string> Disconnected { get; } = [];

        public Func<int, string, bool> Reaches { get; set; } = static (_, _) => true;

        public int Moves { get; private set; }

        public int[] Counts => [.. Peers.Select(static p => p.Count)];

        /// <summary>In each second, all silos decide from the same figures.</summary>
        public void Run(int seconds)
        {
            for (int second = 0; second < seconds; second++)
            {
                _now += TimeSpan.FromSeconds(1);
                foreach ((PeerBalancer silo, List<string> peers) in _silos.Zip(Peers))
                    silo.Observe(peers.Select(id => new HostedPeer(id, [], IsOpSync: true, !Disconnected.Contains(id))), _now);
                int[] reported = [.. _silos.Select(static s => s.Count)];
                for (int from = 0; from < _silos.Length; from++) Offer(from, reported);
            }
        }

        private void Offer(int from, int[] reported)
        {
            Dictionary<string, int> others =
                reported.Index().Where(s => s.Index != from).ToDictionary(static s => $"{s.Index}", static s => s.Item);
            if (_silos[from].Propose(others, _now) is not var (peer, name)) return;
            int to = name[0] - '0';
            if (!_silos[to].TryReserve(peer.Id, _silos[from].Count, _now)) return;
            if (!Reaches(to, peer.Id))
            {
                _silos[to].CancelReservation(peer.Id);
                _silos[from].OnMoveFailed(peer.Id, name, _now);
                return;
            }

            Peers[from].Remove(peer.Id);
            Peers[to].Add(peer.Id);
            Moves++;
        }
    }
}
