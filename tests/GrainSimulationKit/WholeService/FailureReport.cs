namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>Describes the violations of a plan, each with only the events that cause it.</summary>
internal static class FailureReport
{
    private const int TimelineLines = 30;

    /// <summary>Runs a plan. Returns null if all guarantees held.</summary>
    public static string? Of(ServicePlan plan)
    {
        IReadOnlyList<Violation> violations = new ServiceWorld(plan).Run();
        if (violations is []) return null;

        string reports = string.Join('\n', violations.DistinctBy(static v => v.Guarantee).Select(v => Reduce(plan, v)));
        SimulationException fault = new(string.Join("; ", violations.Select(static v => $"{v.Guarantee}: {v.Rule}")));
        return SeedRun.Describe(plan.Seed, $"{plan.Preset}_preset", fault, reports);
    }

    /// <summary>Removes each event without which the same rule is still violated, and describes the remaining run.</summary>
    public static string Reduce(ServicePlan plan, Violation violation)
    {
        plan = plan with { Events = [.. plan.Events.Where(e => e.At <= violation.At)], Seconds = violation.At + 60 };
        foreach (ServiceEvent candidate in plan.Events.Reverse())
        {
            ServicePlan smaller = plan with { Events = [.. plan.Events.Where(e => e != candidate)] };
            if (new ServiceWorld(smaller).Run().Any(v => v.Rule == violation.Rule)) plan = smaller;
        }

        ServiceWorld world = new(plan);
        Violation reduced = world.Run().FirstOrDefault(v => v.Rule == violation.Rule) ?? violation;
        return $"{reduced}\n{plan}\n  Timeline:\n{world.Timeline.Before(reduced.TimelineCount, TimelineLines)}";
    }
}
