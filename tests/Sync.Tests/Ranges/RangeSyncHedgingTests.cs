using OpSync.Sync.Fetching;
using OpSync.Sync.Ranges;

namespace OpSync.Sync.Tests.Ranges;

public sealed class RangeSyncHedgingTests
{
    private static readonly RangeSyncOptions s_options = new();

    private static Script Hedging(ulong first, ulong last) => new(Script.Target(first, last), s_options);

    [Fact]
    public void Slow_cursor_request_is_hedged_and_the_first_response_wins()
    {
        Script script = Hedging(10, 10).Peers("a", "b");
        string slow = script.FindOpen(10)!.Value.Peer.Value, fast = slow == "a" ? "b" : "a";
        script.Wait(s_options.HedgeAfterMax - TimeSpan.FromTicks(1));
        Assert.Single(script.Asked);
        Assert.Equal(TimeSpan.FromTicks(1), script.WakeAt - script.Now);
        script.Wait(TimeSpan.FromTicks(1));
        Assert.Equal([slow, fast], script.WhoWasAsked(10));

        ulong loser = script.FindOpen(10, slow)!.Value.Id;
        script.Good(10, peer: fast);
        Assert.Equal([(new PeerKey(slow), loser)], script.Cancelled);
        Assert.Equal(0, script.Status.InFlight);
        Assert.Single(script.Promoted);
    }

    [Fact]
    public void Peer_that_loses_a_hedge_is_not_penalized_and_counts_as_untried()
    {
        Script script = Hedging(9, 10).Peers("a", "b");
        string slow = script.FindOpen(10)!.Value.Peer.Value, fast = slow == "a" ? "b" : "a";
        script.Wait(s_options.HedgeAfterMax);
        FetchReply late = script.Take(10, FetchOutcome.OurFault, null, slow);
        script.Good(10, peer: fast);
        script.Answer(10, PromoteOutcome.Missing);
        script.Reply(late);
        Assert.Empty(script.Charges);

        // Neither the late outcome nor the canceled request counts against the peer, so it is queried again immediately.
        script.Fail(10, FetchOutcome.NotFound, script.FindOpen(10)!.Value.Peer.Value);
        Assert.Contains(slow, script.WhoWasAsked(10).Skip(2));
    }

    [Fact]
    public void Late_response_of_the_slower_peer_is_used_if_the_faster_one_was_invalid()
    {
        Script script = Hedging(10, 10).Peers("a", "b");
        string first = script.FindOpen(10)!.Value.Peer.Value;
        script.Wait(s_options.HedgeAfterMax);
        FetchReply good = script.Take(10, FetchOutcome.Good, TestChain.Block(10), first);
        script.Fail(10, FetchOutcome.Malformed);
        Assert.Empty(script.Cancelled);
        script.Reply(good);
        Assert.Single(script.Promoted);
    }

    [Fact]
    public void Invalid_first_response_does_not_win_a_hedge()
    {
        Script script = Hedging(10, 11).Peers("a", "b", "c");
        script.Good(11);
        script.Wait(s_options.HedgeAfterMax);
        string malicious = script.FindOpen(10)!.Value.Peer.Value;
        script.Good(10, fork: 3, peer: malicious);
        Assert.Equal(malicious, Assert.Single(script.Charges).Peer.Value);
        Assert.DoesNotContain(script.Open.Values, o => o.Peer.Value == malicious);
        script.Good(10);
        Assert.Equal(2, script.Promoted.Distinct().Count());
    }

    [Fact]
    public void Hedged_requests_stay_within_the_configured_share_plus_the_idle_allowance()
    {
        foreach (double share in (double[])[0, 0.02, 0.05, 0.2])
        {
            for (int seed = 0; seed < 5; seed++)
            {
                Latency world =
                    new(seed, peers: 6, inFlight: 16, slowOneIn: 4, slowFactor: 20) { Options = new() { HedgeShareMax = share } };
                world.Run(3_000);
                Assert.Equal(share > 0, world.Requests.Contains(true));
                int copies = 0;
                for (int made = 0; made < world.Requests.Count; made++)
                {
                    if (world.Requests[made]) copies++;
                    Assert.True(copies <= 1 + (share * (made + 1)) + HedgingPolicy.IdleMax, $"{copies} of {made + 1}");
                }
            }
        }
    }

    /// <summary>Only actual stalls count. Heights linked in the same step as the one above did not wait.</summary>
    [Fact]
    public void P99_cursor_stall_is_within_twice_the_median_response_when_one_in_ten_is_slow()
    {
        for (int seed = 0; seed < 3; seed++)
        {
            Latency world = new(seed, peers: 8, inFlight: 16, slowOneIn: 10, slowFactor: 20);
            world.Run(40_000);
            TimeSpan stall = world.CursorStall(0.99), median = world.MedianAnswer;
            double copies = (double)world.Requests.Count(isCopy => isCopy) / world.Requests.Count;
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"seed {seed}: {world.Stalls} stalls, p99 {stall.TotalMilliseconds:F0} ms, "
                + $"median answer {median.TotalMilliseconds:F0} ms, copies {copies:P1}");
            Assert.True(world.Stalls > 500);   // enough samples for a meaningful p99
            Assert.True(stall <= 2 * median, $"seed {seed}: {stall} against {median}");
            Assert.InRange(copies, 0, 0.05);
        }
    }

    [Fact]
    public void Peer_that_never_responded_blocks_no_heights_and_uses_no_hedge_budget()
    {
        Script script = Hedging(1, 100).Peers(50, "silent", "b");
        ulong[] held = [.. script.Open.Values.Where(o => o.Peer.Value == "silent").Select(o => o.Item.Number)];
        Assert.Equal(50, held.Length);
        Answer();
        script.Wait(s_options.HedgeAfterMax);
        Answer();
        Assert.Equal(RangeResult.None, script.Core.Result);
        Assert.Equal(100, script.Promoted.Distinct().Count());
        Assert.InRange(script.Status.Hedges, 0, (int)(0.05 * 100) + 1 + HedgingPolicy.IdleMax);

        void Answer()
        {
            while (script.Open.Values.FirstOrDefault(o => o.Peer.Value == "b") is { Item.Number: > 0 and var number })
                script.Good(number, peer: "b");
        }
    }

    [Fact]
    public void Cursor_request_is_hedged_to_the_only_peer_if_it_responds_to_other_requests()
    {
        Script script = Hedging(1, 40).Peers(50, "only").Wait(TimeSpan.FromMilliseconds(20));
        for (ulong number = 39; number > 5; number--) script.Good(number);
        script.Wait(s_options.HedgeAfterMax);
        Assert.Equal(["only", "only"], script.WhoWasAsked(40));
        script.Good(40);
        Assert.Single(script.Cancelled);
    }

    [Fact]
    public void Unsent_request_is_not_counted_and_goes_to_another_peer()
    {
        Script script = Hedging(10, 10).Peers("a", "b");
        string first = script.WhoWasAsked(10)[0];
        script.Fail(10, FetchOutcome.NotAsked);
        Assert.Equal(1, script.Status.Requests);
        Assert.NotEqual(first, script.WhoWasAsked(10)[1]);
        script.Step(new RangeEvent.Refused(
            new PeerKey(script.WhoWasAsked(10)[1]), [script.FindOpen(10)!.Value.Id],
            TimeSpan.FromSeconds(9), RefusalReason.RateLimited));
        Assert.Equal(0, script.Status.Requests);
    }

    [Fact]
    public void Late_response_to_an_abandoned_request_is_used()
    {
        Script script = Hedging(1, 100).Peers(50, "silent", "b");
        script.Wait(s_options.HedgeAfterMax);
        script.Good(100, peer: script.WhoWasAsked(100)[0]);
        Assert.Contains(100UL, script.Promoted.Select(b => b.Number));
    }

    [Fact]
    public void Stalled_cursor_request_is_hedged_to_another_peer_within_400_ms_while_other_blocks_arrive()
    {
        Script script = Hedging(1, 200).Peers(16, "a", "b", "c");
        string holder = script.FindOpen(200)!.Value.Peer.Value;
        for (int i = 0; i < 40; i++)
        {
            script.Wait(TimeSpan.FromMilliseconds(100));
            ulong[] open = [.. script.Open.Values.Where(o => o.Item.Number != 200).Select(o => o.Item.Number)];
            if (script.WhoWasAsked(200).Length > 1) break;
            foreach (ulong number in open.Take(30)) script.Good(number);
        }

        Assert.NotEqual(holder, script.WhoWasAsked(200)[1]);
        Assert.InRange(script.Now - TimeSpan.FromSeconds(100), TimeSpan.Zero, TimeSpan.FromMilliseconds(400));
    }
}
