using OpSync.SimulationKit;

namespace OpSync.Simulation.WholeService;

/// <summary>Runs a plan, and describes its first failure with only the events that cause it.</summary>
internal static class FailureReport
{
    /// <returns>Null if all guarantees held.</returns>
    public static string? Of(ServicePlan plan)
    {
        if (FindFirst(plan) is not { } violation) return null;

        foreach (ServiceEvent candidate in plan.Events.Reverse())
        {
            ServicePlan smaller = plan with { Events = [.. plan.Events.Where(e => e != candidate)], Seconds = violation.At + 60 };
            if (FindFirst(smaller) is not { } again || again.Guarantee != violation.Guarantee) continue;

            plan = smaller;
            violation = again;
        }

        SimulationException fault = new($"{violation.Guarantee} at {violation.At} s: {violation.Text}");
        return SeedRun.Describe(plan.Seed, nameof(WholeServiceTests) + ".Guarantees", fault, plan);
    }

    private static Violation? FindFirst(ServicePlan plan)
    {
        ServiceWorld world = new(plan);
        try
        {
            return world.Run() is [var first, ..] ? first : null;
        }
        catch (Exception e)
        {
            return new Violation(e.GetType().Name, world.Now, $"{e}");
        }
    }
}
