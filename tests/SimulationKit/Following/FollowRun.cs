namespace OpSync.SimulationKit.Following;

/// <summary>Runs follower simulations by seed and reports failures with instructions to reproduce them.</summary>
internal static class FollowRun
{
    /// <summary>Runs the simulation for a seed.</summary>
    /// <returns>Null on success.</returns>
    public static string? Fault(int seed) => Fault(FollowPlan.FromSeed(seed));

    /// <summary>Runs the simulation for a plan.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="eventsKept">Number of recent events to include in a failure report.</param>
    public static string? Fault(FollowPlan plan, int eventsKept = Trace.Usual)
    {
        GossipWorld? world = null;
        try
        {
            world = new GossipWorld(plan, eventsKept);
            world.Run();
            return null;
        }
        catch (Exception e)
        {
            // Any exception from production code is a failure and must be reported with its seed.
            return $"""
                Seed {plan.Seed}: {(e is SimulationException ? e.Message : e.ToString())}
                Again: {SeedRun.SeedVariable}={plan.Seed} dotnet test -c Release tests/Simulation --filter Followers
                {plan with { Followers = [] }}
                {string.Join(", ", plan.Followers)}
                Last events:
                {world?.Trace}
                """;
        }
    }
}
