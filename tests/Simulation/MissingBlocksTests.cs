using OpSync.Sync.Peers;
using OpSync.TestKit;

namespace OpSync.Simulation;

/// <summary>
/// Checks that blocks which peers do not have cost little, both for the range that requests them and for other ranges.
/// </summary>
[Long]
public sealed class MissingBlocksTests
{
    private const ulong Lacking = 15_000;

    private static readonly PeerPolicyOptions Quick = new() { Rate = 250, Burst = 50 };

    [Fact]
    public void Peer_missing_15_000_heights_is_not_queried_for_each_one()
    {
        PeerPlan pruned = Scenario.Open("pruned", 0.005) with { HoldsFrom = Lacking + 1 };
        GrainWorld world =
            (Scenario.Plan([pruned, Scenario.Open("archive")], 1, Lacking + 1_000) with { PeerOptions = Quick }).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.InRange(world.Record("pruned").Ended.GetValueOrDefault(FetchOutcome.NotFound), 1, 250);
        Assert.True(world.Record("pruned").Blocks > 400, "It is asked for too few of those that it has.");
    }

    [Fact]
    public void Unavailable_heights_are_retried_occasionally_until_a_peer_has_them()
    {
        PeerPlan pruned = Scenario.Open("pruned") with { HoldsFrom = Lacking + 1 };
        PeerPlan archive = Scenario.Open("archive");
        GrainWorld world = new(Scenario.Plan(
            [pruned, archive], 1, Lacking + 1_000, Scenario.At(0, DisturbanceKind.Disconnect, "archive"),
            Scenario.At(120, DisturbanceKind.Reconnect, "archive")) with
        { PeerOptions = Quick });
        world.Run(TimeSpan.FromSeconds(110));
        Assert.InRange(world.Record("pruned").Ended.GetValueOrDefault(FetchOutcome.NotFound), 1, 600);
        world.Run();
        world.IsComplete();
        world.NobodySuffers();
    }

    /// <summary>
    /// One range of 6,000 blocks runs alongside 200 that no peer can fill. Those make a few requests each, which takes several
    /// seconds in total. After that, the range is as fast as when it runs alone.
    /// </summary>
    [Fact]
    public void Range_keeps_85_percent_of_its_throughput_alongside_200_ranges_that_no_peer_can_fill()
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
            GrainWorld world = new(plan with { Ranges = [.. others, plan.Ranges[0] with { PostAt = TimeSpan.FromSeconds(1) }] });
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
