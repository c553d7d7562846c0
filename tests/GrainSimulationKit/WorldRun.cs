using System.Globalization;
using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>Runs one range simulation and checks its outcome.</summary>
internal static class WorldRun
{
    /// <summary>Maximum ratio of the actual to the ideal duration, where an ideal is defined.</summary>
    public const double IdealFactor = 1.5;

    /// <summary>Time after which every call has completed or timed out, and the disk has space again.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(45);

    /// <summary>Runs the simulation for a seed.</summary>
    /// <returns>Null on success; otherwise the failure, the command to reproduce it, and the last events.</returns>
    public static string? Fault(int seed) => Run(Plans.FromSeed(seed), out _);

    /// <summary>Runs a plan and reports its outcome.</summary>
    public static string? Run(WorldPlan plan, out SeedOutcome outcome)
    {
        TimeSpan ideal = IdealSchedule.Of(plan);
        outcome = new SeedOutcome(plan.Seed, ideal, TimeSpan.Zero, 0);
        GrainWorld? world = null;
        try
        {
            world = new GrainWorld(plan);
            world.Run();
            outcome = outcome with { Took = world.Elapsed, Steps = world.Scheduler.Steps };
            return (JudgeRanges(world) ?? JudgeTime(plan, outcome) ?? JudgeRest(world)) is { } fault
                ? Describe(plan, world, fault) : null;
        }
        catch (Exception e)
        {
            // Any exception from a grain is a failure and must be reported with its seed.
            return Describe(plan, world, e is SimulationException ? e.Message : e.ToString());
        }
    }

    private static string? JudgeRanges(GrainWorld world)
    {
        foreach (RangeRecord range in world.Poster.Ranges)
        {
            RangePlan plan = range.Plan;
            RangeReport report = world.Poster.Ask(plan.Id);
            SimChain chain = world.Plan.Chain(plan.Chain);
            bool isDead = world.Poster.NamesDeadAnchor(range);
            bool isExcused = report.State == RangeState.AnchorMismatch
                ? isDead || MayDoubtAnchors(world.Plan) : isDead && report.State == RangeState.Cancelled;
            if (report.State != RangeState.Complete && !isExcused)
                return $"{plan.Id} ended as {report.State} instead of Complete; {report.Stall}: {report.StallText}";
            SimStore store = world.StoreOf(chain.Id);
            for (ulong number = plan.First; report.State == RangeState.Complete && number <= plan.Last; number++)
            {
                // The range may have completed before its anchor was rechecked.
                bool isOfBefore = world.Branch != 0 && number >= chain.Leaves && store.Has(chain.Hash(number));
                if (!isOfBefore && store.At(number)?.Hash != chain.Hash(number, world.Branch))
                    return $"{plan.Id} is complete without {number}";
            }
        }

        return null;
    }

    private static string? JudgeTime(WorldPlan plan, SeedOutcome outcome)
    {
        (double took, double ideal) = (outcome.Took.TotalSeconds, outcome.IdealTime.TotalSeconds);
        return !IdealSchedule.IsDefined(plan) || took <= ideal * IdealFactor ? null : string.Create(
            CultureInfo.InvariantCulture,
            $"it took {took:0.0} s, {ideal * IdealFactor:0.0} s are allowed, {ideal:0.0} s are ideal");
    }

    /// <summary>Checks that ended ranges hold no memory once idle quarantines are deactivated.</summary>
    private static string? JudgeRest(GrainWorld world)
    {
        world.RunOn(Settling);
        world.Disturb(DisturbanceKind.LoseQuarantine);
        world.RunOn(TimeSpan.Zero);
        return world.Budget.Used == 0 ? null : $"{world.Budget.Used} bytes are still accounted";
    }

    /// <summary>
    /// Returns whether a range may end with an anchor mismatch, because peers agree on another block at the anchor and the honest
    /// ones do not respond in time.
    /// </summary>
    private static bool MayDoubtAnchors(WorldPlan plan) => !Plans.IsFaultFree(plan.Seed)
        && plan.Peers.Any(
            static p => p.Manner is PeerBehavior.Fork or PeerBehavior.HalfFork or PeerBehavior.Garbage or PeerBehavior.NewerFork);

    private static string Describe(WorldPlan plan, GrainWorld? world, string fault)
    {
        string peers = string.Join("\n  ", world?.Records.Select(r => r.ToString()) ?? plan.Peers.Select(p => p.Name));
        string ranges = string.Join(
            ", ", plan.Ranges.Select(r => $"{r.Id} {r.Chain}:{r.First}..{r.Last} up to {r.Top} {r.Rank}"));
        string disturbances = string.Join(", ", plan.Disturbances.Select(
            d => string.Create(CultureInfo.InvariantCulture, $"{d.Kind} {d.Target} at {d.At.TotalSeconds:0.000}")));
        return $"""
            Seed {plan.Seed}: {fault}
            Again: {SeedRun.SeedVariable}={plan.Seed} dotnet test -c Release tests/Simulation --filter Worlds
            Peers:
              {peers}
            Ranges: {ranges}
            Disturbances: {disturbances}
            Last events:
            {world?.Trace}
            """;
    }
}

/// <summary>The outcome of one simulation.</summary>
/// <param name="IdealTime">Lower bound for the duration.</param>
/// <param name="Steps">Number of events that ran.</param>
internal readonly record struct SeedOutcome(int Seed, TimeSpan IdealTime, TimeSpan Took, long Steps);
