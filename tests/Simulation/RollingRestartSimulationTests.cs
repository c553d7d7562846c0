using OpSync.SimulationKit;
using OpSync.SimulationKit.Fleet;
using OpSync.TestKit;

namespace OpSync.Simulation;

/// <summary>Rolling restart simulations.</summary>
public sealed class RollingRestartSimulationTests
{
    /// <summary>The rolling restart terminates and never causes too few clients to be at the tip.</summary>
    [Long]
    [Fact]
    public void Rolling_restart_terminates_and_keeps_enough_clients_at_the_tip_whatever_the_seed()
    {
        int restarts = 0;
        string faults = SeedRun.Play(usual: 20, seed =>
        {
            RollingRestartWorld world = new(seed);
            string? fault = RollingRestartWorld.Fault(seed, world);
            Interlocked.Add(ref restarts, world.Restarts);
            return fault;
        });
        Assert.True(faults.Length == 0, faults);
        if (SeedRun.UsesDefaultSeeds) Assert.True(restarts > 0, "No client was ever stuck.");
    }

    /// <summary>Verifies that the invariant checks detect a violation.</summary>
    [Fact]
    public void Invariant_check_detects_a_rolling_restart_that_ignores_node_health()
    {
        string faults = SeedRun.Faults(
            0, 20, static seed =>
                RollingRestartWorld.Fault(seed, new RollingRestartWorld(seed, TimeSpan.FromHours(1)) { IsCareless = true }));
        Assert.Contains("others are at the tip", faults, StringComparison.Ordinal);
    }
}
