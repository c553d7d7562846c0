using OpSync.SimulationKit;
using OpSync.SimulationKit.Nodes;

namespace OpSync.Simulation;

/// <summary>Worlds in which execution clients are fed.</summary>
public sealed class NodesTests
{
    /// <summary>None of them ever hears of a dead block as safe or final, and all get to the tip.</summary>
    [Fact]
    public void Clients_hold_whatever_the_seed()
    {
        string faults = SeedRun.Play(usual: 50, NodeRun.Fault);
        Assert.True(faults.Length == 0, faults);
    }

    [Fact]
    public void Clients_of_one_seed_are_one_run()
    {
        foreach (int seed in (int[])[1, 2, 3])
        {
            NodeWorld first = new(NodePlan.FromSeed(seed)), second = new(NodePlan.FromSeed(seed));
            first.Run();
            second.Run();
            Assert.Equal((first.Agenda.Steps, first.Trace.ToString()), (second.Agenda.Steps, second.Trace.ToString()));
        }
    }

    /// <summary>The checks are only worth something if they notice.</summary>
    [Fact]
    public void Client_that_hears_of_its_own_head_as_safe_is_noticed()
    {
        NodePlan plan = NodePlan.FromSeed(1);
        string? fault = NodeRun.Fault(plan with { Clients = [.. plan.Clients.Select(static c => c with { IsClamped = true })] });
        Assert.Contains("hears of", fault, StringComparison.Ordinal);
    }
}
