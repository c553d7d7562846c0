using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.CatchUp;

/// <summary>Alternates catch-up runs of the plain poster and of OpSync, and prints the medians.</summary>
internal static class CatchUpComparison
{
    /// <param name="programs">The <c>opsync</c> executables to measure.</param>
    public static async Task RunAsync(int runs, CatchUpLoad load, string[] programs)
    {
        await using PostgresServer? postgres = load.UsesPostgres ? await PostgresServer.StartAsync(isDurable: true) : null;
        string?[] subjects = [null, .. programs];
        List<CatchUpResult>[] results = Array.ConvertAll(subjects, static _ => new List<CatchUpResult>());
        for (int run = 1; run <= runs; run++)
        {
            for (int i = 0; i < subjects.Length; i++)
            {
                results[i].Add(await CatchUpRun.RunAsync(load, subjects[i], postgres));
                PrintLine($"run {run} of {runs}, {subjects[i] ?? "plain poster"}: {results[i][^1]}");
            }
        }

        PrintLine($"\nMedians of {runs} runs; {load}:\n");
        PrintLine($"| Driver | Blocks/s | Time / plain | CPU per block, ms | Peak memory, MiB | Worst delay at the tip, ms |");
        PrintLine($"|---|---|---|---|---|---|");
        double plain = Median(results[0].Select(static r => r.BlocksPerSecond));
        for (int i = 0; i < subjects.Length; i++)
        {
            double rate = Median(results[i].Select(static r => r.BlocksPerSecond));
            double cpu = Median(results[i].Select(static r => r.CpuPerBlock));
            double memory = Median(results[i].Select(static r => (double)r.PeakMemory));
            double delay = Median(results[i].Select(static r => r.WorstTipDelay));
            string name = subjects[i] ?? "Plain poster";
            PrintLine($"| {name} | {rate:0} | {plain / rate:0.00} | {cpu:0.000} | {memory:0} | {delay:0} |");
        }
    }
}
