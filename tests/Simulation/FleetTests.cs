using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation;

/// <summary>Fleets with node failures.</summary>
public sealed class FleetTests
{
    /// <summary>A minute after the last event, every node is at the tip or is reported as needing an upgrade.</summary>
    [Fact]
    public void Every_node_reaches_the_tip_or_is_reported_as_outdated_whatever_the_seed()
    {
        int outdated = 0;
        string faults = SeedRun.Play(usual: 100, seed =>
        {
            FleetWorld world = new(seed);
            string? fault = FleetWorld.Fault(seed, world);
            Interlocked.Add(ref outdated, world.Outdated);
            return fault;
        });
        Assert.True(faults.Length == 0, faults);
        if (SeedRun.UsesDefaultSeeds) Assert.True(outdated > 0, "No node was ever forgotten at an upgrade.");
    }
}
