using System.Collections.Concurrent;
using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.TestKit;
using static OpSync.Bench.Gossip.Measurement;

namespace OpSync.Bench.Gossip;

/// <summary>
/// Measures the processor time of <c>opsync up</c> with four clients at the tip, a trusted source and a block every 2 s. All
/// programs run at the same time, so that the machine's load affects them alike.
/// </summary>
internal static class TipCpuRun
{
    private const int Clients = 4;

    /// <summary>Unmeasured time for startup and most of the JIT compilation.</summary>
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(60);

    /// <param name="programs">The <c>opsync</c> executables to measure.</param>
    public static async Task RunAsync(int runs, int seconds, string[] programs)
    {
        double[][] shares = await Task.WhenAll(programs.Select(program => MeasureAsync(program, runs, seconds)));
        PrintLine($"Medians of {runs} periods of {seconds} s:\n");
        PrintLine($"| Program | CPU, % of a core | Range |");
        PrintLine($"|---|---|---|");
        foreach ((string program, double[] share) in programs.Zip(shares))
        {
            PrintLine($"| {program} | {Median(share):0.00} | {share.Min():0.00} to {share.Max():0.00} |");
        }
    }

    private static async Task<double[]> MeasureAsync(string program, int runs, int seconds)
    {
        using TempDirectory directory = new();
        ulong now = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        SampleChain sample = new(new SampleChainOptions { GenesisTime = now - SampleChain.BlockSeconds });
        ConcurrentDictionary<string, BlockId> blocks = new();
        await using LiveChain chain = await LiveChain.StartAsync(
            directory.Path, sample.Spec, sample.Blocks(long.MaxValue).Select(Record), past: 1);
        BlockId first = sample.Blocks(1).Single().Facts.Id;
        QuickEngine[] engines =
            [.. Enumerable.Range(0, Clients).Select(_ => new QuickEngine(sample.Spec.ChainId, first, blocks))];
        string config = await FleetConfig.WriteAsync(
            directory.Path, sample.Spec, chain.OpNode, engines.Select(static e => e.Url), database: null, chain.SourceUrl);
        using ChildProcess service = new(
            program, ["up", "--config", config, "--endpoint", $"{chain.Rpc.Url}", "--log-level", "error"]);
        await Task.Delay(WarmUp);

        double[] shares = new double[runs];
        for (int run = 0; run < runs; run++)
        {
            TimeSpan before = service.ProcessorTime;
            long began = Stopwatch.GetTimestamp();
            await Task.Delay(TimeSpan.FromSeconds(seconds));
            shares[run] = 100 * ((service.ProcessorTime - before) / Stopwatch.GetElapsedTime(began));
            if (engines.Any(e => e.Head.Number + 2 < chain.Head))
                throw new IOException("Invalid run: a client is not at the tip.");
        }

        foreach (QuickEngine engine in engines) engine.Dispose();
        return shares;

        SampleBlock Record(SampleBlock block)
        {
            blocks[block.Facts.Hash.ToString()] = block.Facts.Id;
            return block;
        }
    }
}
