using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation;

/// <summary>Execution clients with several drivers.</summary>
public sealed class DriversTests
{
    /// <summary>
    /// Whichever driver dies and whenever it does, the client resumes within seconds, and a running op-node is never interfered
    /// with.
    /// </summary>
    [Fact]
    public void Client_has_one_driver_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 20, DriverWorld.Fault);
        Assert.True(faults.Length == 0, faults);
    }
}
