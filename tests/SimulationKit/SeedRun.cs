using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace OpSync.SimulationKit;

/// <summary>Runs simulations by seed and reports failures with instructions to reproduce them.</summary>
internal static class SeedRun
{
    /// <summary>Environment variable that selects a single seed.</summary>
    public const string SeedVariable = "OPSYNC_SEED";

    /// <summary>Environment variable for the number of seeds.</summary>
    public const string CountVariable = "OPSYNC_SEEDS";

    /// <summary>Environment variable for the first seed (default 0).</summary>
    public const string FirstVariable = "OPSYNC_SEEDS_FROM";

    private const int FailuresMax = 3;

    /// <summary>Duration of each kind of simulation in a long run.</summary>
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(40);

    /// <summary>True unless the environment selects seeds. Only the default seeds are known to include each rare event.</summary>
    public static bool UsesDefaultSeeds => (Number(SeedVariable) ?? Number(FirstVariable) ?? Number(CountVariable)) is null;

    /// <summary>
    /// Runs the seeds that the environment selects: a single seed, a given count, or the default count. A long run continues with
    /// more seeds for a fixed time.
    /// </summary>
    /// <param name="usual">Default number of seeds.</param>
    /// <param name="run">Runs one seed and returns its failure, if any.</param>
    /// <returns>The failure reports. No new seed starts after 3 failures.</returns>
    public static string Play(int usual, Func<int, string?> run)
    {
        if (Number(SeedVariable) is { } one) return run(one) ?? "";
        int first = Number(FirstVariable) ?? 0;
        if (Number(CountVariable) is { } count) return Faults(first, count, run);
        return Faults(first, usual, run, Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? Long : TimeSpan.Zero);
    }

    /// <summary>Formats a failure with the command to reproduce it and the last events.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="tests">Name of the test class for this kind of simulation.</param>
    /// <param name="fault">
    /// The exception. Any exception from production code is a failure and must be reported with its seed.
    /// </param>
    /// <param name="last">The last events.</param>
    public static string Describe(int seed, string tests, Exception fault, object? last) =>
        $"""
        Seed {seed}: {(fault is SimulationException ? fault.Message : fault.ToString())}
        Again: {SeedVariable}={seed} dotnet test -c Release tests/Simulation --filter {tests}
        Last events:
        {last}
        """;

    /// <summary>Runs seeds of any kind of simulation on all cores.</summary>
    /// <param name="first">First seed.</param>
    /// <param name="count">Minimum number of seeds.</param>
    /// <param name="run">Runs one seed and returns its failure, if any.</param>
    /// <param name="time">More seeds start until this time has elapsed.</param>
    /// <returns>The failure reports. No new seed starts after 3 failures.</returns>
    public static string Faults(int first, int count, Func<int, string?> run, TimeSpan time = default)
    {
        long began = Stopwatch.GetTimestamp();
        ConcurrentDictionary<int, string> faults = [];
        int begun = 0;
        Parallel.For(0, Environment.ProcessorCount, _ =>
        {
            while (faults.Count < FailuresMax)
            {
                int index = Interlocked.Increment(ref begun) - 1;
                if (index >= count && Stopwatch.GetElapsedTime(began) >= time) break;
                if (run(first + index) is { } fault) faults[first + index] = fault;
            }
        });
        return string.Join('\n', faults.OrderBy(f => f.Key).Select(f => f.Value));
    }

    private static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out int number) ? number : null;
}
