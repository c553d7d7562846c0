using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation;

/// <summary>Execution clients with several drivers.</summary>
public sealed class DriversTests
{
    /// <summary>Whoever dies at whatever moment, the client goes on within seconds, and nobody disturbs an op-node that is
    /// there.</summary>
    [Fact]
    public void Client_has_one_driver_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 20, DriverWorld.Fault);
        Assert.True(faults.Length == 0, faults);
    }
}
