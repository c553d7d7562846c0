using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class RangeSyncSpeedTests
{
    private static readonly TimeSpan Fast = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Slow = TimeSpan.FromMilliseconds(400);

    [Fact]
    public void Peer_selection_favors_the_fast_peer_and_keeps_exploring_the_others()
    {
        for (int seed = 0; seed < 10; seed++)
        {
            // The window fits within any one peer's limit, so peer selection alone decides which peer gets the work.
            Latency world = new(seed, peers: 6, inFlight: 64, slowOneIn: 0, slowFactor: 1)
            {
                Options = new() { WindowBlocksMax = 64 },
                Pace = (peer, _) => peer.Value == "p3" ? Fast : Slow,
            };
            world.Run(10_000);
            PeerKey[] later = [.. world.Asked.Where(a => a.At > TimeSpan.FromSeconds(5)).Select(a => a.Peer)];
            double share = (double)later.Count(p => p.Value == "p3") / later.Length;
            Assert.True(share > 0.8, $"seed {seed}: {share:P1} of {later.Length}, {world.Now}");
            Assert.Equal(6, later.Distinct().Count());
        }
    }

    [Fact]
    public void Fast_peer_that_becomes_slow_gets_under_5_percent_of_the_requests()
    {
        for (int seed = 0; seed < 10; seed++)
        {
            TimeSpan turn = TimeSpan.FromSeconds(5);
            Latency world = new(seed, peers: 4, inFlight: 4, slowOneIn: 0, slowFactor: 1)
            {
                Pace = (peer, now) =>
                    peer.Value != "p0" ? TimeSpan.FromMilliseconds(60) : now < turn ? Fast : TimeSpan.FromSeconds(2),
            };
            world.Run(4_000);
            double before = Share(TimeSpan.FromSeconds(2), turn),
                after = Share(turn + TimeSpan.FromSeconds(5), turn + TimeSpan.FromSeconds(10));
            Assert.True(before > 0.4, $"seed {seed}: {before:P1} before");
            Assert.True(after < 0.05, $"seed {seed}: {after:P1} after");

            double Share(TimeSpan from, TimeSpan to)
            {
                PeerKey[] asked = [.. world.Asked.Where(a => a.At >= from && a.At < to).Select(a => a.Peer)];
                return (double)asked.Count(p => p.Value == "p0") / asked.Length;
            }
        }
    }

    [Fact]
    public void Slow_peer_does_not_delay_completion()
    {
        Latency world = new(seed: 1, peers: 4, inFlight: 8, slowOneIn: 0, slowFactor: 1)
        {
            Pace = (peer, _) => peer.Value == "p0" ? TimeSpan.FromSeconds(4) : Fast,
        };
        world.Run(20_000);

        // 24 slots of 20 ms are 1,200 blocks a second.
        Assert.InRange(world.Now.TotalSeconds, 16, 18.5);
    }

    [Fact]
    public void Peers_are_asked_for_runs_of_more_than_four_consecutive_heights_on_average()
    {
        for (int seed = 0; seed < 5; seed++)
        {
            Latency world = new(seed, peers: 4, inFlight: 32, slowOneIn: 0, slowFactor: 1) { GiveRuns = true };
            world.Run(10_000);
            Assert.True(world.Asked.Count > 4 * world.Runs, $"seed {seed}: {world.Asked.Count} requests in {world.Runs} runs");
        }
    }

    [Fact]
    public void Current_best_peer_is_not_replaced_by_a_marginally_faster_one()
    {
        PeerTable peers = new(8, seed: 1);
        AvailablePeer[] offers = [new(new PeerKey("a"), 100), new(new PeerKey("b"), 100)];
        peers.RemoveDeparted(offers, []);
        peers.AddOrUpdate(offers, []);
        peers.Refresh(TimeSpan.Zero);
        RequestWindow window = new(blocksMax: 1, total: 1, peers.Words);
        PeerPicker picker = new(new HeightOrder(1, 1), window, peers, new WindowBudget(1 << 20, sizeFirst: 1), seed: 1);
        peers.RecordResponse(0, 0, 0, TimeSpan.FromMilliseconds(100));
        peers.RecordResponse(1, 0, 0, TimeSpan.FromMilliseconds(101));
        Assert.Equal(0, picker.Pick(0, new ulong[peers.Words], RequestUrgency.Cursor, TimeSpan.MaxValue));
        for (int i = 0; i < 50; i++) peers.RecordResponse(1, 0, 0, TimeSpan.FromMilliseconds(85));
        Assert.Equal(0, picker.Pick(0, new ulong[peers.Words], RequestUrgency.Cursor, TimeSpan.MaxValue));
        for (int i = 0; i < 50; i++) peers.RecordResponse(1, 0, 0, TimeSpan.FromMilliseconds(70));
        Assert.Equal(1, picker.Pick(0, new ulong[peers.Words], RequestUrgency.Cursor, TimeSpan.MaxValue));
        for (int i = 0; i < 50; i++) peers.RecordResponse(1, 0, 0, TimeSpan.FromMilliseconds(110));
        Assert.Equal(1, picker.Pick(0, new ulong[peers.Words], RequestUrgency.Cursor, TimeSpan.MaxValue));
    }

    [Fact]
    public void Preferred_peer_is_queried_first_and_others_only_where_it_fails()
    {
        RangeTarget target = Script.Target(1, 20) with { PreferredPeer = new PeerKey("mine") };
        Script script = new Script(target).Peers(50, "a", "b", "mine", "c");
        Assert.All(script.Asked, a => Assert.Equal("mine", a.Peer.Value));
        Assert.Equal(20, script.Asked.Count);
        script.Fail(20, FetchOutcome.NotFound);
        Assert.NotEqual("mine", script.WhoWasAsked(20)[1]);
    }

    [Fact]
    public void Absent_preferred_peer_delays_nothing()
    {
        Script script = new Script(Script.Target(1, 20) with { PreferredPeer = new PeerKey("mine") }).Peers(50, "a", "b");
        Assert.Equal(20, script.Asked.Count);
    }

    [Fact]
    public void Free_peer_is_asked_for_lower_heights_while_the_upper_ones_it_lacks_wait_for_a_busy_peer()
    {
        // The free peer lacks the upper heights, which wait for the busy peer. The lower heights must be found past them.
        Script script = new(1, 1_000);
        script.Step(new RangeEvent.PeersChanged([new(new PeerKey("busy"), 1), new(new PeerKey("free"), 2_000)]));
        ulong[] lacking =
            [.. script.Open.Values.Where(o => o.Peer.Value == "free" && o.Item.Number > 500).Select(o => o.Item.Number)];
        foreach (ulong number in lacking) script.Fail(number, FetchOutcome.NotFound, "free");
        foreach (ulong number in script.Open.Values.Where(o => o.Item.Number <= 500).Select(o => o.Item.Number).ToArray())
            script.Fail(number, FetchOutcome.RateLimited, "free");
        for (int i = 0; i < 200 && script.Open.Count < 500; i++) script.Wait(script.WakeAt - script.Now);

        // The peer is assumed to lack as many heights again, so only half of the rest are requested at first.
        Assert.Equal(250, script.Open.Values.Count(o => o.Peer.Value == "free"));
        script.Good(250, peer: "free");
        for (int i = 0; i < 200 && script.Open.Count < 499; i++) script.Wait(script.WakeAt - script.Now);
        Assert.True(script.Open.Values.Count(o => o.Peer.Value == "free") > 350);
    }

    [Fact]
    public void Repeatedly_failing_peer_is_deprioritized_until_it_serves_blocks()
    {
        Script script = new Script(1, 60).Peers(1, "dud", "good");
        for (ulong number = 60; number > 20; number--)
        {
            while (script.FindOpen(number, "dud") is not null) script.Fail(number, FetchOutcome.Failed, "dud");
            if (script.FindOpen(number, "good") is not null) script.Good(number, peer: "good");
            while (script.FindOpen(number, "dud") is not null) script.Fail(number, FetchOutcome.Failed, "dud");
        }

        // Five failures are enough, after which it is retried only occasionally.
        Assert.InRange(script.Asked.Count(a => a.Peer.Value == "dud"), 5, 9);

        // With no other peer left it is used again, and its valid responses count.
        script.Peers(1, "dud");
        for (int i = 0; i < 5; i++) script.Good(script.Open.Values.First(o => o.Peer.Value == "dud").Item.Number, peer: "dud");
        int asked = script.Asked.Count(a => a.Peer.Value == "dud");
        script.Peers(4, "dud", "good");
        Assert.True(script.Asked.Count(a => a.Peer.Value == "dud") > asked);
    }

    [Fact]
    public void Cursor_is_retried_on_a_peer_that_failed_earlier_when_the_other_peer_never_connects()
    {
        Script script = new Script(1, 3).Peers(8, "late");
        for (int i = 0; i < 6; i++)
        {
            for (int waits = 0; waits < 100 && script.Open.Count == 0; waits++) script.Wait(TimeSpan.FromSeconds(1));
            script.Fail(script.Open.Values.First().Item.Number, FetchOutcome.Failed);
        }

        script.Peers(8, "late", "gone");
        for (int i = 0; i < 2_000 && script.FindOpen(3, "late") is null; i++)
        {
            foreach (ulong number in script.Open.Values.Where(o => o.Peer.Value == "gone").Select(o => o.Item.Number).ToArray())
                script.Fail(number, FetchOutcome.NotAsked, "gone");
            script.Wait(TimeSpan.FromMilliseconds(100));
        }

        Assert.NotNull(script.FindOpen(3, "late"));
    }
}
