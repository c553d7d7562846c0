using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures published programs from the outside, in alternating runs.</summary>
internal static class ScaleComparison
{
    /// <summary>Size of a block, unless a figure states another.</summary>
    public const int BlockBytes = 130_000;

    /// <summary>Snappy removes less than a fifth of a sample block, so fewer bytes cannot be a whole download.</summary>
    public const double CompressedShareMin = 0.8;

    /// <summary>The highest value of the rate limits, in blocks per second.</summary>
    public const string RateMax = "1000000";

    /// <summary>Reads <c>[GROUP,...|all] OPSYNC [OPSYNC]</c>. Returns null if the arguments are invalid.</summary>
    public static (FigureGroups Groups, string[] Programs)? Parse(string[] arguments)
    {
        bool hasGroups = Enum.TryParse(arguments.FirstOrDefault(), ignoreCase: true, out FigureGroups groups);
        string[] programs = hasGroups ? arguments[1..] : arguments;
        return programs.Length is 1 or 2 && programs.All(File.Exists) ? (hasGroups ? groups : FigureGroups.All, programs) : null;
    }

    /// <summary>Returns the number in an environment variable, or a default.</summary>
    public static int Setting(string variable, int defaultValue) =>
        Environment.GetEnvironmentVariable(variable) is { } value ? int.Parse(value) : defaultValue;

    /// <returns>False if a run failed. The table then lacks that run's remaining figures.</returns>
    public static async Task<bool> RunAsync(int runs, FigureGroups groups, string[] programs)
    {
        (FigureGroups Groups, Func<Figures, Task> MeasureAsync)[] scenarios =
        [
            (FigureGroups.Cluster, figures => ClusterRun.MeasureAsync(figures, groups)),
            (FigureGroups.Sqlite, SingleProcessRun.MeasureStreamsAsync),
            (FigureGroups.Distant, SingleProcessRun.MeasureDistantPeerAsync),
            (FigureGroups.Endpoint, SingleProcessRun.MeasureEndpointAsync),
            (FigureGroups.Gzip, SingleProcessRun.MeasureGzipAsync),
            (FigureGroups.Indexer, new IndexerRun(transactions: 7, unit: 512).MeasureAsync),
            (FigureGroups.Indexer, new IndexerRun(transactions: 150, unit: 64).MeasureAsync),
            (FigureGroups.Silos, figures => SilosRun.MeasureAsync(figures, groups)),
            (FigureGroups.Instance, figures => InstanceRun.MeasureAsync(figures, groups)),
            .. RpcRun.Scenarios,
        ];
        Figures[] results = Array.ConvertAll(programs, static program => new Figures(program));
        int failures = 0;
        for (int run = 1; run <= runs; run++)
        {
            foreach (var scenario in scenarios.Where(s => (s.Groups & groups) != 0))
            {
                foreach (Figures figures in results)
                {
                    PrintLine($"== Run {run}, {scenario.Groups & groups}, {figures.Program}");
                    figures.Clock.Restart();
                    if (!await TryAsync(() => scenario.MeasureAsync(figures))) failures++;
                }
            }
        }

        // Its figures already cover hundreds of blocks, so it runs once.
        if (groups.HasFlag(FigureGroups.Idle))
        {
            PrintLine($"== {FigureGroups.Idle}");
            foreach (Figures figures in results) figures.Clock.Restart();
            if (!await TryAsync(() => IdleRun.MeasureAsync(results))) failures++;
        }

        Figures.PrintTable(results);
        if (failures > 0) PrintLine($"\nFailed runs: {failures}.");
        return failures == 0;
    }

    private static async Task<bool> TryAsync(Func<Task> measure)
    {
        try
        {
            await measure();
            return true;
        }
        catch (Exception e) when (e is IOException or HttpRequestException or TimeoutException or OperationCanceledException)
        {
            PrintLine($"The run failed: {e}");
            return false;
        }
    }
}
