using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation;

/// <summary>Simulations that drive execution clients.</summary>
public sealed class NodesTests
{
    /// <summary>No client is ever sent a non-canonical block as safe or finalized, and all clients reach the tip.</summary>
    [Fact]
    public void Clients_reach_the_tip_and_get_only_canonical_safe_and_finalized_heads_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 50, NodeRun.Fault);
        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public void Client_simulation_is_deterministic_for_a_seed()
    {
        foreach (int seed in (int[])[1, 2, 3])
        {
            NodeWorld first = new(NodePlan.FromSeed(seed)), second = new(NodePlan.FromSeed(seed));
            first.Run();
            second.Run();
            Assert.Equal((first.Scheduler.Steps, first.Trace.ToString()), (second.Scheduler.Steps, second.Trace.ToString()));
        }
    }

    /// <summary>Verifies that the invariant checks detect a violation.</summary>
    [Fact]
    public void Invariant_check_detects_a_driver_that_sends_a_client_its_own_head_as_safe()
    {
        NodePlan plan = NodePlan.FromSeed(1);
        string? fault = NodeRun.Fault(plan with { Clients = [.. plan.Clients.Select(static c => c with { IsClamped = true })] });
        Assert.Contains("was sent", fault, StringComparison.Ordinal);
    }
}
