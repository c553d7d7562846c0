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
    public void Driver_failover_resumes_the_client_and_never_disturbs_a_running_op_node_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 20, DriverWorld.Fault);
        Assert.True(faults.Length == 0, faults);
    }
}
