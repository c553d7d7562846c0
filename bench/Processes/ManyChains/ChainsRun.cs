using System.Diagnostics;
using OpSync.ProcessKit;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.ManyChains;

/// <param name="Statements">Top-level SQL statements per block.</param>
/// <param name="Writes">Statements per block that insert blocks.</param>
/// <param name="Cpu">Processor time of each silo per block, in milliseconds.</param>
/// <param name="PostgresCpu">Processor time of the database server per block, in milliseconds.</param>
/// <param name="PeakMemory">The highest resident memory of a silo, in MiB.</param>
internal sealed record ChainsResult(double Statements, double Writes, double[] Cpu, double PostgresCpu, long PeakMemory);

/// <summary>Measures the cost per block of a cluster whose chains are at the tip.</summary>
internal static class ChainsRun
{
    /// <summary>Statements that are rarer than this per block are left out of the breakdown.</summary>
    private const double PrintedMin = 0.1;

    /// <summary>Time after the last silo has joined in which grains and nodes move to it.</summary>
    private static readonly TimeSpan RebalanceTime = TimeSpan.FromSeconds(30);

    /// <exception cref="IOException">A silo exited, or did not keep all clients at the tip.</exception>
    public static async Task<ChainsResult> MeasureAsync(ChainsLoad load, string program, int silos)
    {
        await using BenchCluster cluster = new(program, await PostgresServer.StartAsync(countsStatements: true));
        for (int i = 0; i < load.Chains; i++)
            await cluster.AddChainAsync(new DrivenChainOptions(i, 1_000 * load.BlockSeconds));

        long started = Stopwatch.GetTimestamp();
        await cluster.StartSilosAsync(silos, cluster.Chains.Select(static c => c.ToChainSettings()), load.ContainerMib);
        if (silos > 1) await Task.Delay(RebalanceTime);
        await cluster.WaitForChainsAsync(static c => c.IsAtTip && c.IsFinalizing);

        PrintLine($"All clients are at the tip and finalize after {Stopwatch.GetElapsedTime(started).TotalSeconds:0} s.");
        await using StatementCounter counter = new(cluster.Database);
        await counter.ResetAsync();
        long blocksBefore = cluster.Blocks;
        TimeSpan[] before = [.. cluster.Silos.Select(static s => s.ProcessorTime)];
        TimeSpan postgresBefore = cluster.PostgresTime;
        Task measured = Task.Delay(TimeSpan.FromSeconds(load.Seconds));
        while (!measured.IsCompleted)
        {
            if (!cluster.Chains.All(static c => c.IsAtTip)) throw new IOException($"Invalid run: {cluster.Describe()}.");
            await cluster.PollAsync();
        }

        double blocks = cluster.Blocks - blocksBefore;
        double[] cpu = [.. cluster.Silos.Select((silo, i) => (silo.ProcessorTime - before[i]).TotalMilliseconds / blocks)];
        double postgresCpu = (cluster.PostgresTime - postgresBefore).TotalMilliseconds / blocks;
        List<(string Sql, long Calls)> statements = await counter.ReadAsync();
        PrintLine($"{blocks} blocks; {cluster.Describe()}. Statements per block:");
        foreach ((string sql, long calls) in statements.Where(s => s.Calls / blocks >= PrintedMin))
        {
            PrintLine($"{calls / blocks,7:0.00}  {sql[..Math.Min(sql.Length, 120)]}");
        }

        long writes = statements.Where(static s => s.Sql.Contains("INSERT INTO opsync_blocks ", StringComparison.Ordinal))
            .Sum(static s => s.Calls);
        return new ChainsResult(
            statements.Sum(static s => s.Calls) / blocks, writes / blocks, cpu, postgresCpu,
            cluster.Silos.Max(static s => s.Memory.Peak));
    }
}
