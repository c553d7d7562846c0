namespace OpSync.SimulationKit.Nodes;

/// <summary>Runs node simulations by seed and reports failures with instructions to reproduce them.</summary>
public static class NodeRun
{
    /// <summary>Runs the simulation for a seed.</summary>
    /// <returns>Null on success.</returns>
    public static string? Fault(int seed) => Fault(NodePlan.FromSeed(seed));

    /// <summary>Runs the simulation for a plan.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="eventsKept">Number of recent events to include in a failure report.</param>
    public static string? Fault(NodePlan plan, int eventsKept = Trace.Usual)
    {
        NodeWorld? world = null;
        try
        {
            world = new NodeWorld(plan, eventsKept);
            world.Run();
            return null;
        }
        catch (Exception e)
        {
            string who = $"{plan with { Clients = [] }}\n{string.Join(", ", plan.Clients)}";
            return SeedRun.Describe(plan.Seed, "NodesTests", e, $"{world?.Trace}{who}");
        }
    }
}
