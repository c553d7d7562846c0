using OpSync.Sync.Peers;

namespace OpSync.Simulation;

/// <summary>What peers do not have costs little: neither those who ask for it nor those who want something else.</summary>
public sealed class LackingTests
{
    private const ulong Lacking = 15_000;

    private static readonly PeerPolicyOptions Quick = new() { Rate = 250, Burst = 50 };

    [Fact]
    public void Peer_that_lacks_15_000_heights_is_not_asked_for_each_of_them()
    {
        PeerPlan pruned = Scenario.Open("pruned", 0.005) with { HoldsFrom = Lacking + 1 };
        World world = (Scenario.Plan([pruned, Scenario.Open("archive")], 1, Lacking + 1_000) with { PeerOptions = Quick }).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.InRange(world.Record("pruned").Ended.GetValueOrDefault(FetchOutcome.NotFound), 1, 250);
        Assert.True(world.Record("pruned").Blocks > 400, "It is asked for too few of those that it has.");
    }

    [Fact]
    public void Heights_that_nobody_has_are_asked_for_now_and_then_until_somebody_has_them()
    {
        PeerPlan pruned = Scenario.Open("pruned") with { HoldsFrom = Lacking + 1 };
        PeerPlan archive = Scenario.Open("archive");
        World world = new(Scenario.Plan(
            [pruned, archive], 1, Lacking + 1_000, Scenario.At(0, DisturbanceKind.Disconnect, "archive"),
            Scenario.At(120, DisturbanceKind.Reconnect, "archive")) with
        { PeerOptions = Quick });
        world.Run(TimeSpan.FromSeconds(110));
        Assert.InRange(world.Record("pruned").Ended.GetValueOrDefault(FetchOutcome.NotFound), 1, 600);
        world.Run();
        world.IsComplete();
        world.NobodySuffers();
    }

    /// <summary>A range of 6,000 blocks beside 200 others that nobody can fill. Each of those asks a few times first, which takes
    /// some seconds in all; after that the one is as fast as alone.</summary>
    [Fact]
    public void Range_that_can_be_filled_keeps_its_speed_beside_200_that_cannot()
    {
        double alone = Mean(hopeless: 0), beside = Mean(hopeless: 200);
        string result = $"alone {alone:0} blocks a second, beside 200 hopeless ranges {beside:0}";
        TestContext.Current.TestOutputHelper!.WriteLine(result);
        Assert.True(beside > 0.85 * alone, result);

        static double Mean(int hopeless) => Enumerable.Range(1, 2).Average(seed => BlocksPerSecond(hopeless, seed));

        static double BlocksPerSecond(int hopeless, int seed)
        {
            PeerPlan[] peers = [Scenario.Open("a") with { HoldsTo = 50_000 }, Scenario.Open("b") with { HoldsTo = 50_000 }];
            WorldPlan plan = Scenario.Plan(peers, 1, 6_000) with { Seed = seed, PeerOptions = Quick };
            RangePlan[] others =
            [
                .. Enumerable.Range(1, hopeless).Select(i => plan.Ranges[0] with
                {
                    Id = $"r{i}", First = 50_000 + ((ulong)i * 1_000), Last = 50_999 + ((ulong)i * 1_000),
                }),
            ];
            World world = new(plan with { Ranges = [.. others, plan.Ranges[0] with { PostAt = TimeSpan.FromSeconds(1) }] });
            TimeSpan now = TimeSpan.Zero, begun = now;
            for (ulong stored = 0; stored < 5_000; stored = world.Range().Stored)
            {
                if (stored < 1_000) begun = now;
                world.Run(now += TimeSpan.FromMilliseconds(100));
            }

            return 4_000 / (now - begun).TotalSeconds;
        }
    }
}
