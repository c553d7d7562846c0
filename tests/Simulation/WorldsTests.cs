using OpSync.SimulationKit;

namespace OpSync.Simulation;

public sealed class WorldsTests
{
    [Fact]
    public void Worlds_hold_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 50, WorldRun.Fault);
        Assert.True(faults.Length == 0, faults);
    }

    /// <summary>
    /// They took up to three times the ideal: useless peers asked in the place of good ones, speeds compared at different sizes,
    /// rates cut by chance, a cursor held by two slow answers, a window filled by who contradicts a caller's anchor.
    /// </summary>
    [Theory]
    [InlineData(3_057)]
    [InlineData(3_891)]
    [InlineData(7_807)]
    [InlineData(13_821)]
    [InlineData(14_403)]
    [InlineData(16_032)]
    [InlineData(16_124)]
    [InlineData(18_824)]
    [InlineData(23_237)]
    public void Worlds_that_took_too_long_hold(int seed) => Assert.Null(WorldRun.Fault(seed));

    [Fact]
    public void Worlds_of_one_seed_are_one_run()
    {
        foreach (int seed in (int[])[1, 2, 3, 76, 77])
        {
            WorldRun.Run(Plans.FromSeed(seed), out SeedOutcome first);
            WorldRun.Run(Plans.FromSeed(seed), out SeedOutcome second);
            Assert.Equal(first, second);
            Assert.True(first.Steps > 100);
        }
    }

    [Fact]
    public void World_that_cannot_hold_is_reported_with_the_way_back_to_it()
    {
        WorldPlan plan = Plans.FromSeed(6) with
        {
            Peers = [new PeerPlan { Name = "liar", Manner = PeerBehavior.Fork }],
            Limit = TimeSpan.FromMinutes(2)
        };
        string? fault = WorldRun.Run(plan, out _);
        Assert.NotNull(fault);
        Assert.Contains($"{SeedRun.SeedVariable}=6 dotnet test", fault);
        Assert.Contains("instead of Complete", fault);
    }

    /// <summary>The checks are only worth something if they notice.</summary>
    [Fact]
    public void World_whose_disk_forgets_what_it_acknowledged_is_noticed()
    {
        World world = new(Scenario.Plan([Scenario.Honest("a")], last: 1_060));
        world.Run(TimeSpan.FromSeconds(4));
        Assert.True(world.Range().Stored > 5);
        world.Store().Forget();
        SimulationException e = Assert.Throws<SimulationException>(() => world.Run());
        Assert.Contains("stored", e.Message);
    }
}
