using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SimulationKit;
using OpSync.Sync.Ranges;

namespace OpSync.Simulation;

/// <summary>Pools and ranges: the scenarios of CometBFT's pool and schedulers and of geth's queue (README.md).</summary>
public sealed class PoolTests
{
    [Fact]
    public void Ten_peers_with_partial_history_complete_a_range_without_duplicates_or_penalties()
    {
        PeerPlan[] peers =
        [
            .. Enumerable.Range(0, 10).Select(i => Scenario.Honest($"p{i}") with
            {
                HoldsFrom = i < 2 ? 42UL : (ulong)(42 + (i * 20)),
                HoldsTo = (ulong)(300 + (i * 70))
            })
        ];
        GrainWorld world = Scenario.Plan(peers, 42, 300).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.Equal(259, world.Records.Sum(r => r.Blocks));

        // Canceling a hedged request that is no longer needed counts as a local fault.
        FetchOutcome[] expected = [FetchOutcome.Good, FetchOutcome.NotFound, FetchOutcome.OurFault];
        Assert.All(world.Records, r => Assert.All(r.Ended, e => Assert.Contains(e.Key, expected)));
        Assert.InRange(world.Records.Sum(r => r.Ended.GetValueOrDefault(FetchOutcome.OurFault)), 0, 2);
        Assert.True(
            world.Seconds() < (IdealSchedule.Of(world.Plan).TotalSeconds * 1.5) + 2,
            $"{world.Seconds()} s, ideal {IdealSchedule.Of(world.Plan)}");
    }

    [Fact]
    public void With_only_unresponsive_peers_requests_are_bounded_none_is_banned_and_the_range_stays_open()
    {
        GrainWorld world =
            new(Scenario.Plan([.. Enumerable.Range(0, 10).Select(i => Scenario.Bad($"s{i}", PeerBehavior.Silent))]));
        world.Run(TimeSpan.FromMinutes(5));
        Assert.False(world.Poster.IsDone);
        world.NobodySuffers();
        Assert.All(world.Records, r => Assert.InRange(r.Requests, 1, 300));
        Assert.All(world.Records, r => Assert.Equal(0, r.Blocks));
        RangeReport status = world.Range();
        Assert.Equal(0UL, status.Stored);
        Assert.NotEqual(RangeState.Complete, status.State);
    }

    [Fact]
    public void Range_stalls_while_the_only_peer_with_its_top_blocks_is_disconnected_and_then_completes()
    {
        PeerPlan[] peers = [Scenario.Honest("low") with { HoldsTo = 1_049 }, Scenario.Honest("high")];
        GrainWorld world = new(Scenario.Plan(
            peers, 1_000, 1_100, Scenario.At(1, DisturbanceKind.Disconnect, "high"),
            Scenario.At(90, DisturbanceKind.Reconnect, "high")));
        world.Run(TimeSpan.FromSeconds(80));
        RangeReport stalled = world.Range();
        Assert.Equal(StallReason.NobodyHasHeight, stalled.Stall);
        Assert.Contains("low", stalled.StallText);
        world.Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.True(world.Seconds() < 90 + 30, $"{world.Seconds()} s");
    }

    [Fact]
    public void Peer_that_appends_forged_blocks_is_the_only_one_penalized()
    {
        SimChain chain = new(Scenario.ChainId, _ => 20_000, forkPoint: 1_095);
        GrainWorld world =
            (Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b"), Scenario.Bad("lying", PeerBehavior.Fork)]) with
            {
                Chains = [chain]
            }).Run();
        world.IsComplete();
        Assert.True(world.Record("lying").Charges > 0);
        Assert.Equal(0, world.Record("a").Charges + world.Record("b").Charges);
    }

    [Fact]
    public void Two_malicious_peers_that_reconnect_every_100_ms_do_not_block_a_range()
    {
        TimeSpan blink = TimeSpan.FromMilliseconds(100);
        PeerPlan one = Scenario.Bad("one", PeerBehavior.Fork) with { Up = blink, Down = blink };
        PeerPlan two = Scenario.Bad("two", PeerBehavior.Garbage) with { Up = blink * 1.5, Down = blink };
        GrainWorld world = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b"), one, two]).Run();
        world.IsComplete();
        Assert.Equal(0, world.Record("a").Charges + world.Record("b").Charges);
        Assert.True(world.Seconds() < 20, $"{world.Seconds()} s");
    }

    [Fact]
    public void Peer_on_a_wrong_branch_gets_a_cooldown_or_ban_and_three_honest_peers_complete_the_range()
    {
        GrainWorld world = Scenario.Plan(
            [Scenario.Honest("a"), Scenario.Honest("b"), Scenario.Honest("c"), Scenario.Bad("other chain", PeerBehavior.Fork)])
            .Run();
        world.IsComplete();
        PeerReport bad = world.Peer("other chain");
        Assert.True(bad.RestingUntil is not null || bad.BannedUntil is not null);
        Assert.Equal(0, world.Records.Where(r => r.Plan.IsHonest).Sum(r => r.Charges));
    }

    [Fact]
    public void Single_peer_syncs_the_whole_range()
    {
        GrainWorld world = Scenario.Plan([Scenario.Honest("only")], 1_000, 1_200).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.Equal(0, world.Record("only").Server.Refused);
        Assert.True(world.Seconds() < IdealSchedule.Of(world.Plan).TotalSeconds * 1.1, $"{world.Seconds()} s");
    }

    [Fact]
    public void Range_stalled_by_a_failing_store_stays_within_its_memory_window_and_refetches_nothing()
    {
        SimChain chain = new(Scenario.ChainId, _ => 500_000);
        WorldPlan plan = Scenario.Plan(
            [Scenario.Open("a"), Scenario.Open("b")], 1_000, 1_200,
            Scenario.At(0, DisturbanceKind.StoreFails), Scenario.At(60, DisturbanceKind.StoreWorks));
        GrainWorld world = new((plan with
        {
            Chains = [chain],
            Budget = 32L << 20,
            RangeOptions = new RangeSyncOptions { WindowBytesMax = 16L << 20, SizeExpectedFirst = 500_000 }
        }).Unhurried());
        world.Run(TimeSpan.FromSeconds(50));
        Assert.Equal(StallReason.StoreStalled, world.Range().Stall);
        Assert.InRange(world.Budget.Used, 1, (16L << 20) + 500_000);
        world.Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.Equal(world.BytesStored, world.BytesFetched);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(0.001)]
    [InlineData(0.02)]
    [InlineData(0.06)]
    [InlineData(0.5)]
    [InlineData(5)]
    [InlineData(20)]
    public void Cancel_in_each_phase_leaks_no_requests_memory_or_timers(double seconds)
    {
        PeerPlan[] peers =
            [Scenario.Honest("a"), Scenario.Bad("silent", PeerBehavior.Silent), Scenario.Bad("lying", PeerBehavior.HalfFork)];
        WorldPlan plan = Scenario.Plan(peers, 1_000, 1_200, Scenario.At(seconds, DisturbanceKind.Cancel, "r0"));
        GrainWorld world = plan.Run();
        Assert.Equal(RangeState.Cancelled, world.Range().State);
        world.RunOn(TimeSpan.FromSeconds(2));
        long asked = world.Records.Sum(r => r.Granted);
        world.RunOn(TimeSpan.FromSeconds(60));
        Assert.Equal(asked, world.Records.Sum(r => r.Granted));
        world.IsClean();
    }

    [Fact]
    public void Range_posted_while_a_peer_reconnects_every_millisecond_completes_without_penalties()
    {
        for (int step = 0; step < 40; step++)
        {
            TimeSpan at = TimeSpan.FromMicroseconds(step * 100);
            WorldPlan plan = Scenario.Plan(
                [
                    Scenario.Open("a"),
                    Scenario.Open("b") with { Up = TimeSpan.FromMilliseconds(1), Down = TimeSpan.FromMilliseconds(1) }
                ],
                1_000, 1_020);
            GrainWorld world = (plan with { Seed = step, Ranges = [plan.Ranges[0] with { PostAt = at }] }).Unhurried().Run();
            world.IsComplete();
            world.NobodySuffers();
        }
    }

    [Fact]
    public void Range_waiting_on_a_peers_rate_limit_reports_no_stall_reason_other_than_RateLimited()
    {
        GrainWorld world = new(Scenario.Plan([Scenario.Honest("a")]));
        HashSet<StallReason> reported = [];
        for (int second = 1; !world.Poster.IsDone; second++)
        {
            world.Run(TimeSpan.FromSeconds(second));
            reported.Add(world.Range().Stall);
        }

        world.IsComplete();
        world.NobodySuffers();
        Assert.Subset(new HashSet<StallReason> { StallReason.None, StallReason.RateLimited }, reported);
    }
}
