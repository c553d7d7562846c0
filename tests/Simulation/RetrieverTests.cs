using OpSync.Contracts.Ranges;

namespace OpSync.Simulation;

/// <summary>Block retrieval scenarios from the Libra and Diem block retriever and synchronizer (README.md).</summary>
public sealed class RetrieverTests
{
    [Fact]
    public void Fetching_one_block_takes_one_request()
    {
        GrainWorld world = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b")], 1_000, 1_000).Run();
        world.IsComplete();
        Assert.Equal(1, world.Records.Sum(r => r.Requests));
        Assert.True(world.Seconds() < 0.2, $"{world.Seconds()} s");
    }

    [Fact]
    public void Range_with_an_unresponsive_peer_completes_from_another_peer_without_penalties()
    {
        GrainWorld world = Scenario.Plan([Scenario.Bad("silent", PeerBehavior.Silent), Scenario.Honest("a")], 1_000, 1_003).Run();
        world.IsComplete();
        world.NobodySuffers();
        Assert.True(world.Seconds() < 12, $"{world.Seconds()} s");
    }

    [Fact]
    public void Peers_that_all_lack_a_block_are_listed_in_the_stall_message_and_retried_with_backoff()
    {
        GrainWorld world = new(Scenario.Plan(
            [.. Enumerable.Range(0, 4).Select(i => Scenario.Bad($"absent{i}", PeerBehavior.Absent))], 1_000, 1_000));
        world.Run(TimeSpan.FromSeconds(1));
        Assert.All(world.Records, r => Assert.Equal(1, r.Requests));
        RangeReport status = world.Range();
        Assert.Equal(StallReason.NobodyHasHeight, status.Stall);
        Assert.All(world.Records, r => Assert.Contains(r.Plan.Name, status.StallText));
        world.Run(TimeSpan.FromMinutes(2));
        Assert.All(world.Records, r => Assert.InRange(r.Requests, 3, 12));
        world.NobodySuffers();
    }

    [Theory]
    [InlineData(PeerBehavior.Absent)]
    [InlineData(PeerBehavior.Failing)]
    [InlineData(PeerBehavior.Truncating)]
    internal void Not_found_error_or_truncated_response_is_not_penalized_and_another_peer_fills_the_range(PeerBehavior manner)
    {
        GrainWorld world = Scenario.Plan([Scenario.Bad("other", manner), Scenario.Honest("a")], 1_000, 1_040).Run();
        world.IsComplete();
        world.NobodySuffers();
    }

    [Theory]
    [InlineData(PeerBehavior.WrongNumber)]
    [InlineData(PeerBehavior.Junk)]
    [InlineData(PeerBehavior.Garbage)]
    [InlineData(PeerBehavior.Fork)]
    [InlineData(PeerBehavior.HalfFork)]
    internal void Invalid_response_is_penalized_and_the_next_peer_is_queried(PeerBehavior manner)
    {
        GrainWorld world = Scenario.Plan([Scenario.Bad("lying", manner), Scenario.Honest("a")], 1_000, 1_100).Run();
        world.IsComplete();
        Assert.True(world.Peer("lying").Score < 0);
        Assert.Equal(0, world.Record("a").Charges);
    }

    [Fact]
    public void Range_completes_after_a_restart_at_any_of_40_moments_with_bounded_refetching()
    {
        for (int i = 1; i <= 40; i++)
        {
            GrainWorld world = Scenario.Plan(
                [Scenario.Honest("a"), Scenario.Honest("b")], 1_000, 1_060, Scenario.At(i * 0.15, DisturbanceKind.Restart)).Run();
            world.IsComplete();
            world.NobodySuffers();

            // Only blocks that were in flight, in quarantine or in the store's queue may be refetched.
            Assert.InRange(world.BytesFetched - world.BytesStored, 0, 40 * 20_000);
        }
    }

    [Fact]
    public void Range_completes_without_penalties_from_one_peer_when_half_of_the_requests_are_reset()
    {
        GrainWorld world = (Scenario.Plan([Scenario.Honest("flaky")], 1_000, 1_060) with { Resets = 0.5 }).Run();
        world.IsComplete();
        world.NobodySuffers();
    }

    [Fact]
    public void Ranges_posted_as_the_chain_grows_complete_without_fetching_a_block_twice()
    {
        WorldPlan plan = Scenario.Plan([Scenario.Honest("a"), Scenario.Honest("b")], 1_000, 1_040);
        RangePlan[] ranges =
        [
            .. Enumerable.Range(0, 5).Select(
                i => plan.Ranges[0] with { Id = $"r{i}", Last = 1_040 + (ulong)(i * 10), PostAt = TimeSpan.FromSeconds(i * 0.7) })
        ];
        GrainWorld world = (plan with { Ranges = ranges }).Run();
        Assert.All(ranges, r => world.IsComplete(r.Id));
        Assert.Equal(81, world.Records.Sum(r => r.Blocks));
    }
}
