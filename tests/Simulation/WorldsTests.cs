using OpSync.SimulationKit;

namespace OpSync.Simulation;

public sealed class WorldsTests
{
    [Fact]
    public void Simulation_invariants_hold_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 50, WorldRun.Fault);
        Assert.True(faults.Length == 0, faults);
    }

    /// <summary>
    /// Regression seeds for slowdowns of up to 3 times the ideal: useless peers preferred over good ones, speeds compared at
    /// different block sizes, rates reduced by chance, a cursor held up by two slow responses, and a window filled by a peer that
    /// contradicts a caller's anchor.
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
    public void Slowdown_regression_seeds_pass(int seed) => Assert.Null(WorldRun.Fault(seed));

    [Fact]
    public void Simulation_is_deterministic_for_a_seed()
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
    public void Failed_simulation_is_reported_with_a_command_to_reproduce_it()
    {
        WorldPlan plan = Plans.FromSeed(6) with
        {
            Peers = [new PeerPlan { Name = "lying", Manner = PeerBehavior.Fork }],
            Limit = TimeSpan.FromMinutes(2)
        };
        string? fault = WorldRun.Run(plan, out _);
        Assert.NotNull(fault);
        Assert.Contains($"{SeedRun.SeedVariable}=6 dotnet test", fault);
        Assert.Contains("instead of Complete", fault);
    }

    /// <summary>Verifies that the invariant checks detect a violation.</summary>
    [Fact]
    public void Invariant_check_detects_a_block_store_that_loses_acknowledged_writes()
    {
        GrainWorld world = new(Scenario.Plan([Scenario.Honest("a")], last: 1_060));
        world.Run(TimeSpan.FromSeconds(4));
        Assert.True(world.Range().Stored > 5);
        world.Store().Forget();
        SimulationException e = Assert.Throws<SimulationException>(() => world.Run());
        Assert.Contains("stored", e.Message);
    }
}
