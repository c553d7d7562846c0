using OpSync.Contracts.Ranges;

namespace OpSync.Simulation;

/// <summary>Simulations in which the local rollup config is wrong, or malicious peers make it appear so.</summary>
public sealed class WrongRulesTests
{
    [Fact]
    public void Missing_hardfork_bans_no_peer_and_the_corrected_config_completes_the_range()
    {
        PeerPlan[] peers = [Scenario.Honest("a"), Scenario.Honest("b", 0.05), Scenario.Honest("c", 0.1)];
        GrainWorld world = new(Scenario.Plan(peers, 1_000, 1_100, Scenario.At(3_600, DisturbanceKind.CorrectRules)) with
        {
            ForkMissingFrom = 1_050,
            Limit = TimeSpan.FromHours(2),
        });
        world.Run(TimeSpan.FromMinutes(59));

        RangeReport status = world.Range();
        Assert.Equal(StallReason.RulesMismatch, status.Stall);
        Assert.Matches(
            "^From block 1(0[5-9][0-9]|100) on, all 3 peers send payloads of a newer fork than rollup.json knows. "
                + "Is `isthmus_time` missing\\?$",
            status.StallText);
        world.NobodySuffers();
        // One per minute, plus those before the mismatch was detected.
        Assert.All(world.Records, r => Assert.InRange(r.Requests, 1, 100));

        world.Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.InRange(world.Seconds(), 3_600, 3_630);
    }

    [Fact]
    public void Three_peers_in_one_subnet_that_fake_a_newer_hardfork_are_banned()
    {
        PeerPlan[] peers = [Scenario.Honest("a"), .. MaliciousPeers(3)];
        GrainWorld world = Scenario.Plan(peers, 1_000, 1_200).Run();
        world.IsComplete();
        world.RunOn(TimeSpan.FromSeconds(10));
        Assert.All(peers.Where(p => p.IsLiar), p => Assert.NotNull(world.Peer(p.Name).BannedUntil));
        Assert.True(world.Peer("a").Score > 0);
    }

    [Fact]
    public void Three_colluders_in_one_subnet_fail_no_range_and_are_penalized_once_an_honest_peer_joins()
    {
        PeerPlan[] peers = [Scenario.Honest("a"), .. MaliciousPeers(3)];
        GrainWorld world = new(Scenario.Plan(
            peers, 1_000, 1_040, Scenario.At(0, DisturbanceKind.Disconnect, "a"),
            Scenario.At(60, DisturbanceKind.Reconnect, "a")));
        world.Run(TimeSpan.FromSeconds(55));
        Assert.All(peers, p => Assert.Equal(0, world.Peer(p.Name).Score));
        world.Run();
        world.IsComplete();
        world.RunOn(TimeSpan.FromSeconds(10));
        Assert.All(peers.Where(p => p.IsLiar), p => Assert.True(world.Peer(p.Name).Score < 0));
    }

    private static IEnumerable<PeerPlan> MaliciousPeers(int count) =>
        Enumerable.Range(0, count)
            .Select(i => Scenario.Bad($"lying{i}", PeerBehavior.NewerFork) with { Fork = 4, Site = "192.0.2.0" });
}
