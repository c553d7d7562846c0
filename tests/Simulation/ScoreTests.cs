using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.SimulationKit;

namespace OpSync.Simulation;

/// <summary>Range chains, scores and limits: the scenarios of Lighthouse, Nethermind and reth (README.md).</summary>
public sealed class ScoreTests
{
    [Fact]
    public void Pause_during_a_store_outage_penalizes_no_peer_and_the_range_resumes()
    {
        InjectedFault[] outage =
        [
            Scenario.At(1, DisturbanceKind.StoreFails), Scenario.At(2, DisturbanceKind.Pause, "r0"),
            Scenario.At(40, DisturbanceKind.StoreWorks), Scenario.At(45, DisturbanceKind.Resume, "r0"),
        ];
        GrainWorld world = new(Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b")], 1_000, 1_150, outage));
        world.Run(TimeSpan.FromSeconds(30));
        Assert.Equal(StallReason.Paused, world.Range().Stall);
        long before = world.Records.Sum(r => r.Granted);
        world.Run(TimeSpan.FromSeconds(44));
        Assert.Equal(before, world.Records.Sum(r => r.Granted));
        world.Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.True(world.Seconds() < 45 + 25, $"{world.Seconds()} s");
    }

    [Fact]
    public void Range_completes_without_penalties_after_its_quarantined_blocks_are_lost_twice()
    {
        PeerPlan[] peers = [Scenario.Honest("a"), Scenario.Honest("b")];
        GrainWorld world = Scenario.Plan(
            peers, 1_000, 1_100, Scenario.At(0.5, DisturbanceKind.LoseQuarantine), Scenario.At(3, DisturbanceKind.LoseQuarantine))
            .Run();
        world.IsComplete();
        world.NobodySuffers();
    }

    [Fact]
    public void Only_the_malicious_peer_is_penalized_when_quarantined_blocks_are_lost_and_refetched()
    {
        PeerPlan[] peers = [Scenario.Honest("a"), Scenario.Honest("b"), Scenario.Bad("lying", PeerBehavior.HalfFork)];
        GrainWorld world = Scenario.Plan(peers, 1_000, 1_100, Scenario.At(1, DisturbanceKind.LoseQuarantine)).Run();
        world.IsComplete();
        Assert.True(world.Record("lying").Charges > 0);
        Assert.Equal(0, world.Record("a").Charges + world.Record("b").Charges);
    }

    [Fact]
    public void Priority_range_overtakes_a_long_backfill()
    {
        WorldPlan plan = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b")], 1_000, 1_600);
        RangePlan urgent =
            plan.Ranges[0] with { Id = "r1", First = 2_000, Last = 2_009, Priority = 10, PostAt = TimeSpan.FromSeconds(10) };
        GrainWorld world = (plan with { Ranges = [plan.Ranges[0], urgent] }).Run();
        world.IsComplete();
        world.IsComplete("r1");
        TimeSpan took = world.Range("r1").Ended!.Value - world.Range("r1").Began!.Value;
        Assert.True(took < TimeSpan.FromSeconds(10), $"the urgent range took {took}");
        Assert.True(world.Range("r1").Ended < world.Range().Ended);
    }

    [Fact]
    public void Ban_of_a_malicious_peer_survives_restarts_and_later_ranges_complete()
    {
        WorldPlan plan = Scenario.Plan([Scenario.Honest("a"), Scenario.Bad("lying", PeerBehavior.Fork)], 1_000, 1_200);
        RangePlan[] later =
        [
            .. Enumerable.Range(1, 9).Select(i => plan.Ranges[0] with
            {
                Id = $"r{i}",
                First = (ulong)(2_000 * i),
                Last = (ulong)(2_000 * i) + 60,
                PostAt = TimeSpan.FromMinutes(11 * i)
            })
        ];
        GrainWorld world = new(plan with
        {
            Ranges = [.. plan.Ranges, .. later],
            Disturbances = [Scenario.At(3_000, DisturbanceKind.Restart)],
            Limit = TimeSpan.FromHours(3)
        });
        world.Run(TimeSpan.FromMinutes(45));
        PeerReport snapshot = world.Peer("lying");
        Assert.NotNull(snapshot.BannedUntil);
        long asked = world.Record("lying").Granted;
        world.Run(TimeSpan.FromMinutes(60));
        Assert.Equal(asked, world.Record("lying").Granted);
        Assert.NotNull(world.Peer("lying").BannedUntil);
        world.Run();
        Assert.Equal(10, world.Poster.Ranges.Count(r => world.Range(r.Plan.Id).State == RangeState.Complete));
        Assert.Equal(0, world.Record("a").Charges);
    }

    [Fact]
    public void Peer_serves_two_chains_concurrently_without_mixing_equal_heights()
    {
        WorldPlan plan = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b") with { Chains = [20] }], 1_000, 1_060);
        GrainWorld world = (plan with
        {
            Chains = [Scenario.Chain, new SimChain(20, _ => 5_000)],
            Ranges = [plan.Ranges[0], plan.Ranges[0] with { Id = "r1", Chain = 20 }],
        }).Run();
        world.IsComplete();
        world.IsComplete("r1");
        world.NobodySuffers();
        Assert.DoesNotContain(world.Record("b").Asked.Keys, k => k.Chain == Scenario.ChainId);
    }

    [Fact]
    public void Two_peers_that_each_have_half_of_a_range_complete_it_promptly_without_penalties()
    {
        PeerPlan[] peers =
            [Scenario.Honest("no tens") with { HoldsTo = 1_049 }, Scenario.Honest("all") with { HoldsFrom = 1_050 }];
        GrainWorld world = Scenario.Plan(peers, 1_000, 1_099).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.True(
            world.Seconds() < (IdealSchedule.Of(world.Plan).TotalSeconds * 2.5) + 2,
            $"{world.Seconds()} s, ideal {IdealSchedule.Of(world.Plan)}");
    }

    [Fact]
    public void Range_sync_stays_within_the_rate_limits_of_its_peers_and_no_request_times_out()
    {
        GrainWorld world = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b"), Scenario.Honest("c")], 1_000, 1_600).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.All(world.Records, r => Assert.Equal(0, r.Server.Refused));
        Assert.All(world.Records, r => Assert.DoesNotContain(FetchOutcome.Timeout, r.Ended.Keys));
    }

    [Fact]
    public void Peer_that_does_not_support_the_protocol_is_never_queried()
    {
        GrainWorld world = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("mute") with { SpeaksProtocol = false }]).Run();
        world.IsComplete();
        Assert.Equal(0, world.Record("mute").Requests);
    }

    [Fact]
    public void Colluding_majority_does_not_outvote_an_anchor()
    {
        PeerPlan[] peers =
        [
            Scenario.Honest("a", 0.2),
            .. Enumerable.Range(0, 8).Select(i => Scenario.Bad($"lying{i}", PeerBehavior.Fork) with { Fork = 4 })
        ];
        GrainWorld world = Scenario.Plan(peers, 1_000, 1_080).Run();
        world.IsComplete();
        Assert.Equal(0, world.Record("a").Charges);
    }

    [Fact]
    public void Two_colluding_peers_cannot_fail_a_range_while_the_honest_peer_is_unavailable()
    {
        PeerPlan[] peers =
        [
            Scenario.Honest("a"),
            .. Enumerable.Range(0, 2).Select(i => Scenario.Bad($"lying{i}", PeerBehavior.Fork) with { Fork = 4 })
        ];
        GrainWorld world = Scenario.Plan(
            peers, 1_000, 1_040, Scenario.At(0, DisturbanceKind.Disconnect, "a"), Scenario.At(60, DisturbanceKind.Reconnect, "a"))
            .Run();
        world.IsComplete();
        Assert.Equal(0, world.Record("a").Charges);
        Assert.All(world.Records.Where(r => r.Plan.IsLiar), r => Assert.True(r.Charges > 0));
        Assert.InRange(world.Seconds(), 60, 90);
    }

    [Fact]
    public void One_unresponsive_peer_of_three_delays_a_range_by_less_than_12_seconds()
    {
        GrainWorld world = Scenario.Plan(
            [Scenario.Honest("a"), Scenario.Honest("b"), Scenario.Bad("silent", PeerBehavior.Silent)], 1_000, 1_150).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.True(
            world.Seconds() < IdealSchedule.Of(world.Plan).TotalSeconds + 12,
            $"{world.Seconds()} s, ideal {IdealSchedule.Of(world.Plan)}");
    }
}
