using System.Globalization;
using OpSync.Contracts.Ranges;

namespace OpSync.GrainSimulationKit;

/// <summary>Runs one world with ranges, and judges its end.</summary>
public static class WorldRun
{
    /// <summary>A world may take this many times as long as the ideal, where there is one.</summary>
    public const double IdealFactor = 1.5;

    /// <summary>After this time every call is answered or given up, and the disk has room again.</summary>
    private static readonly TimeSpan s_settling = TimeSpan.FromSeconds(45);

    /// <summary>The world of a seed.</summary>
    /// <returns>Null if all went well, else what did not, how to run it again and what happened last.</returns>
    public static string? Fault(int seed) => Run(Plans.FromSeed(seed), out _);

    /// <summary>One world, and how it went.</summary>
    public static string? Run(WorldPlan plan, out SeedOutcome outcome)
    {
        TimeSpan ideal = IdealSchedule.Of(plan);
        outcome = new SeedOutcome(plan.Seed, ideal, TimeSpan.Zero, 0);
        World? world = null;
        try
        {
            world = new World(plan);
            world.Run();
            outcome = outcome with { Took = world.Elapsed, Steps = world.Agenda.Steps };
            return (JudgeRanges(world) ?? JudgeTime(plan, outcome) ?? JudgeRest(world)) is { } fault
                ? Describe(plan, world, fault) : null;
        }
        catch (Exception e)
        {
            // Whatever a grain threw is a finding, and must not lose its seed.
            return Describe(plan, world, e is SimulationException ? e.Message : e.ToString());
        }
    }

    private static string? JudgeRanges(World world)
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
                // It may have ended before its anchor was looked at again.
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

    /// <summary>Nothing is left of ranges that have ended, once idle quarantines are gone.</summary>
    private static string? JudgeRest(World world)
    {
        world.RunOn(s_settling);
        world.Disturb(DisturbanceKind.LoseQuarantine);
        world.RunOn(TimeSpan.Zero);
        return world.Budget.Used == 0 ? null : $"{world.Budget.Used} bytes are still accounted";
    }

    /// <summary>Where peers agree on another block at the anchor and the honest could not be heard in time, a range may end with
    /// the question instead of an answer.</summary>
    private static bool MayDoubtAnchors(WorldPlan plan) => !Plans.IsCalm(plan.Seed)
        && plan.Peers.Any(
            static p => p.Manner is PeerBehavior.Fork or PeerBehavior.HalfFork or PeerBehavior.Garbage or PeerBehavior.NewerFork);

    private static string Describe(WorldPlan plan, World? world, string fault)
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

/// <summary>How one world went.</summary>
/// <param name="IdealTime">The lower bound.</param>
/// <param name="Steps">Things that happened in it.</param>
public readonly record struct SeedOutcome(int Seed, TimeSpan IdealTime, TimeSpan Took, long Steps);
