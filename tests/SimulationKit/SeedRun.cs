using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;

namespace OpSync.SimulationKit;

/// <summary>Runs worlds by seed and says what went wrong in words that lead back to it.</summary>
public static class SeedRun
{
    /// <summary>Names one seed to be run alone.</summary>
    public const string SeedVariable = "OPSYNC_SEED";

    /// <summary>Sets how many seeds are run.</summary>
    public const string CountVariable = "OPSYNC_SEEDS";

    /// <summary>Names the first seed, 0 where it is not set.</summary>
    public const string FirstVariable = "OPSYNC_SEEDS_FROM";

    private const int FailuresMax = 3;

    /// <summary>A long run plays worlds of each kind for this time.</summary>
    private static readonly TimeSpan s_long = TimeSpan.FromSeconds(40);

    /// <summary>Plays the worlds of one kind that the environment asks for: one seed, that many, or the usual number. A long
    /// run goes on with more for a time.</summary>
    /// <param name="usual">How many, where nothing else is said.</param>
    /// <param name="run">Runs one, and says what went wrong.</param>
    /// <returns>What failed, at most three of them in full.</returns>
    public static string Play(int usual, Func<int, string?> run)
    {
        if (Number(SeedVariable) is { } one) return run(one) ?? "";
        int first = Number(FirstVariable) ?? 0;
        if (Number(CountVariable) is { } count) return Faults(first, count, run);
        return Faults(first, usual, run, Environment.GetEnvironmentVariable("OPSYNC_LONG") == "1" ? s_long : TimeSpan.Zero);
    }

    /// <summary>Says what went wrong in a world, how to play it again, and what happened last.</summary>
    /// <param name="seed">The world's seed.</param>
    /// <param name="tests">Name of the tests that play this kind.</param>
    /// <param name="fault">What was thrown: whatever a core throws is a finding too, and must not lose its seed.</param>
    /// <param name="last">The last events.</param>
    public static string Describe(int seed, string tests, Exception fault, object? last) =>
        $"""
        Seed {seed}: {(fault is SimulationException ? fault.Message : fault.ToString())}
        Again: {SeedVariable}={seed} dotnet test -c Release tests/Simulation --filter {tests}
        Last events:
        {last}
        """;

    /// <summary>Runs seeds of any kind of world on all cores.</summary>
    /// <param name="first">First seed.</param>
    /// <param name="count">How many at least.</param>
    /// <param name="run">Runs one, and says what went wrong.</param>
    /// <param name="time">Further ones begin until this is over.</param>
    /// <returns>What failed, at most three of them in full.</returns>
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
