using System.Collections.Concurrent;
using System.Diagnostics;
using OpSync.GrainSimulationKit.WholeService;
using OpSync.GrainSimulationKit.WholeService.Oracles;

namespace OpSync.Bench.Simulation;

/// <summary>Runs seeds of the whole service for a given time.</summary>
internal static class ServiceSeeds
{
    private const int ProgressInterval = 100;

    /// <summary>Prints each violation, the reduced run for the first of each rule, the coverage and the totals.</summary>
    /// <param name="isShort">True to end nine in ten runs once they have recovered.</param>
    /// <returns>The exit code.</returns>
    public static int Run(TimeSpan time, int threads, int first, Preset preset, bool isShort)
    {
        long began = Stopwatch.GetTimestamp();
        ConcurrentDictionary<string, int> rules = [];
        ConcurrentBag<(int Seed, TimeSpan Took, bool HasFailed)> results = [];
        OracleCoverage coverage = new();
        int next = first;
        Parallel.For(0, threads, _ =>
        {
            while (Stopwatch.GetElapsedTime(began) < time)
            {
                ServicePlan plan = PlanGenerator.FromSeed(Interlocked.Increment(ref next) - 1, preset);
                long startedAt = Stopwatch.GetTimestamp();
                ServiceWorld world = new(plan with { EndsWhenRecovered = isShort && plan.Seed % 10 != 0 });
                IReadOnlyList<Violation> violations = world.Run();
                lock (coverage) coverage.Add(world.Coverage);
                results.Add((plan.Seed, Stopwatch.GetElapsedTime(startedAt), violations.Count > 0));
                if (results.Count % ProgressInterval == 0) Console.WriteLine($"{results.Count} seeds have run");
                foreach (Violation violation in violations)
                {
                    int count = rules.AddOrUpdate($"{violation.Guarantee}: {violation.Rule}", 1, static (_, seen) => seen + 1);
                    string report = count == 1 ? FailureReport.Reduce(plan, violation) : $"{violation}";
                    Console.WriteLine($"Seed {plan.Seed}: {report}");
                }
            }
        });

        foreach ((string rule, int count) in rules.OrderBy(static r => r.Key, StringComparer.Ordinal))
            Console.WriteLine($"{count,5} x {rule}");

        Console.WriteLine(coverage);
        int[] failed = [.. results.Where(static r => r.HasFailed).Select(static r => r.Seed).Order()];
        Console.WriteLine(
            $"{results.Count} seeds from {first}, {results.Average(static r => r.Took.TotalSeconds):0.00} s per seed and thread. "
                + $"{failed.Length} failed: {string.Join(' ', failed)}");
        return failed is [] ? 0 : 1;
    }

    /// <summary>Prints the violations of each seed, with only the events that cause them.</summary>
    /// <returns>The exit code.</returns>
    public static int Explain(IEnumerable<int> seeds, Preset preset)
    {
        int exitCode = 0;
        Parallel.ForEach(seeds, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, seed =>
        {
            string? report = FailureReport.Of(PlanGenerator.FromSeed(seed, preset));
            if (report is not null) exitCode = 1;
            Console.WriteLine(report ?? $"Seed {seed} holds");
        });
        return exitCode;
    }
}
