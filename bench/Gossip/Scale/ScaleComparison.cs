using static OpSync.Bench.Gossip.Measurement;

namespace OpSync.Bench.Gossip.Scale;

/// <summary>Measures streams and backfills of published programs from the outside, in alternating runs.</summary>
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
                    try
                    {
                        await scenario.MeasureAsync(figures);
                    }
                    catch (Exception e) when (
                        e is IOException or HttpRequestException or TimeoutException or OperationCanceledException)
                    {
                        failures++;
                        PrintLine($"The run failed: {e}");
                    }
                }
            }
        }

        Figures.PrintTable(results);
        if (failures > 0) PrintLine($"\nFailed runs: {failures}.");
        return failures == 0;
    }
}
