using System.Diagnostics;
using System.Globalization;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.ManyChains;

/// <summary>Runs the same chains on clusters of several sizes and programs, and prints their cost per block.</summary>
internal static class ChainsComparison
{
    /// <param name="clusterSizes">Numbers of silos. The CPU time is also given relative to that of the first.</param>
    /// <param name="programs">The <c>opsync</c> executables to measure.</param>
    public static async Task RunAsync(ChainsLoad load, int[] clusterSizes, string[] programs)
    {
        List<string> rows = [];
        foreach (string program in programs)
        {
            double? firstCpu = null;
            foreach (int silos in clusterSizes)
            {
                PrintLine($"== {program}, {load.Chains} chains, {silos} silos");
                try
                {
                    ChainsResult result = await ChainsRun.MeasureAsync(load, program, silos);
                    firstCpu ??= result.Cpu.Max();
                    rows.Add($"| {program} | {silos} | {Format(result, firstCpu.Value)} |");
                }
                catch (IOException e)
                {
                    rows.Add($"| {program} | {silos} | {e.Message} | | | | | |");
                }
            }
        }

        PrintLine($"\n{load.Chains} chains with a block every {load.BlockSeconds} s, per block over {load.Seconds} s:\n");
        Console.WriteLine("| Program | Silos | SQL statements | Writes | CPU of PostgreSQL, ms | CPU of each silo, ms "
            + "| Busiest silo, relative | Peak memory |");
        PrintLine($"|---|---|---|---|---|---|---|---|");
        rows.ForEach(Console.WriteLine);
        PrintLine($"\nOf that CPU time, each silo needs {MeasureValidation().TotalMilliseconds:0.00} ms to validate 60 kB.");
    }

    private static string Format(ChainsResult result, double firstCpu)
    {
        string cpu = string.Join(", ", result.Cpu.Select(static ms => ms.ToString("0.0", CultureInfo.InvariantCulture)));
        double relative = result.Cpu.Max() / firstCpu;
        string database =
            FormattableString.Invariant($"{result.Statements:0.0} | {result.Writes:0.00} | {result.PostgresCpu:0.0}");
        return FormattableString.Invariant($"{database} | {cpu} | {relative:0.00} | {result.PeakMemory} MiB");
    }

    /// <summary>Returns the median time in which this build identifies, validates and encodes a gossiped block.</summary>
    private static TimeSpan MeasureValidation()
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Large });
        using SampleSequencer sequencer = new(chain.Spec.ChainId);
        GossipedBlockReader reader = new(chain.Spec);
        byte[] id = new byte[GossipedBlockReader.IdSize];
        List<double> times = [];
        foreach (SampleBlock block in chain.Blocks(500))
        {
            byte[] message = sequencer.ToMessage(block);
            long began = Stopwatch.GetTimestamp();
            reader.WriteId(BlockTopic.Name(chain.Spec.ChainId, block.Facts.Version), message, id);
            reader.Read(message, block.Facts.Version, new(sequencer.Address), (long)block.Facts.Timestamp, out _, out _);
            reader.ToWire();
            times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }

        return TimeSpan.FromMilliseconds(Median(times));
    }
}
