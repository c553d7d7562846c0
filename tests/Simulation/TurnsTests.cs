using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation;

/// <summary>Fleets that are restarted in turn.</summary>
public sealed class TurnsTests
{
    /// <summary>Never are too few clients at the tip by the turn's own doing, and it ends.</summary>
    [Fact]
    public void Fleet_is_restarted_in_turn_whatever_the_seed()
    {
        int restarts = 0, played = 0;
        string faults = SeedRun.Play(usual: 20, seed =>
        {
            Interlocked.Increment(ref played);
            TurnWorld world = new(seed);
            string? fault = TurnWorld.Fault(seed, world);
            Interlocked.Add(ref restarts, world.Restarts);
            return fault;
        });
        Assert.True(faults.Length == 0, faults);
        if (played > 1) Assert.True(restarts > 0, "No client was ever stuck.");
    }

    /// <summary>The checks are only worth something if they notice.</summary>
    [Fact]
    public void Turn_that_looks_at_nobody_is_noticed()
    {
        string faults = SeedRun.Faults(
            0, 20, static seed => TurnWorld.Fault(seed, new TurnWorld(seed, TimeSpan.FromHours(1)) { IsCareless = true }));
        Assert.Contains("others are at the tip", faults, StringComparison.Ordinal);
    }
}
