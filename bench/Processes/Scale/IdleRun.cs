using System.Diagnostics;
using OpSync.Bench.Processes.ManyChains;
using OpSync.ProcessKit;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures an instance and a cluster of each program, which follow a chain and have no callers.</summary>
/// <remarks>
/// This takes minutes, so all run at the same time. Each has its own chain, and their blocks never coincide:
/// <code>
/// second    0.0          0.5         1.0          1.5
///           instance 1   cluster 1   instance 2   cluster 2
/// </code>
/// </remarks>
internal static class IdleRun
{
    private const int Silos = 3;

    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(ScaleComparison.Setting("BENCH_IDLE_SECONDS", 600));
    private static readonly TimeSpan ClusterOffset = TimeSpan.FromMilliseconds(500);

    public static DrivenChainOptions FourClients(int index) =>
        new(index, BlockMilliseconds: 2_000) { BlockBytes = 30_000, IsRecorded = true, Clients = 4 };

    public static async Task MeasureAsync(Figures[] programs)
    {
        List<BenchCluster> clusters = [];
        try
        {
            foreach (Figures figures in programs)
                clusters.Add(new BenchCluster(figures.Program, await PostgresServer.StartAsync(countsStatements: true)));

            // The instances start later, because the starts of the clusters would delay their first blocks.
            await Task.WhenAll(clusters.Select(StartAsync));
            await Task.WhenAll([.. programs.Select(MeasureInstanceAsync), .. programs.Zip(clusters, MeasureClusterAsync)]);
        }
        finally
        {
            foreach (BenchCluster cluster in clusters) await cluster.DisposeAsync();
        }
    }

    private static async Task StartAsync(BenchCluster cluster, int index)
    {
        DrivenChain chain = await cluster.AddChainAsync(FourClients(index) with { Offset = ClusterOffset });
        await cluster.StartSilosAsync(Silos, [chain.ToChainSettings()], containerMib: 0);
        await cluster.StartGatewayAsync(GatewayClient.TokenFlags);
    }

    /// <summary>By default, measures from 5 to 7 minutes after the start.</summary>
    private static async Task MeasureClusterAsync(Figures figures, BenchCluster cluster)
    {
        await Task.Delay(Duration / 2);
        await using StatementCounter counter = new(cluster.Database);
        await counter.ResetAsync();
        figures.Announce("an idle cluster", [.. cluster.Silos, cluster.Gateway!]);
        TimeSpan membersBefore = cluster.SiloTime + cluster.Gateway!.ProcessorTime;
        TimeSpan postgresBefore = cluster.PostgresTime;
        Stopwatch time = Stopwatch.StartNew();
        await Task.Delay(Duration / 5);
        time.Stop();
        TimeSpan members = cluster.SiloTime + cluster.Gateway.ProcessorTime - membersBefore;
        TimeSpan postgres = cluster.PostgresTime - postgresBefore;
        List<(string Sql, long Calls)> statements = await counter.ReadAsync();
        if (!cluster.Chains.All(static c => c.IsAtTip)) throw new IOException($"Invalid run: {cluster.Describe()}.");
        figures.Add("CPU of an idle cluster's silos and gateway, % of a core", 100 * (members / time.Elapsed));
        figures.Add("CPU of its PostgreSQL, % of a core", 100 * (postgres / time.Elapsed));
        figures.Add("Statements per second of an idle cluster", statements.Sum(static s => s.Calls) / time.Elapsed.TotalSeconds);
        foreach ((string sql, long calls) in statements)
        {
            Measurement.PrintLine($"{calls / time.Elapsed.TotalSeconds,7:0.00}  {sql[..Math.Min(sql.Length, 120)]}");
        }
    }

    /// <summary>By default, measures the delay in the first 10 minutes, and the processor time in the last 5.</summary>
    private static async Task MeasureInstanceAsync(Figures figures, int index)
    {
        using TempDirectory directory = new();
        await using DrivenChain chain = await DrivenChain.StartAsync(directory.Path, FourClients(index));
        using SingleProcess opsync = new(figures.Program, chain);
        Task warmedUp = Task.Delay(Duration / 2);
        Task ended = Task.Delay(Duration);
        await opsync.WaitForStartAsync();
        await chain.WaitForDeliveryAsync(chain.Head + 1);
        ulong first = chain.Head + 1;

        await warmedUp;
        figures.Announce("an idle instance", [opsync.Process]);
        TimeSpan before = opsync.ProcessorTime;
        long began = Stopwatch.GetTimestamp();
        await ended;
        double share = (opsync.ProcessorTime - before) / Stopwatch.GetElapsedTime(began);
        double delay = await chain.MedianDelayToAllAsync(first);
        figures.Add("CPU of an idle instance with four clients, % of a core", 100 * share);
        figures.Add("Median delay from gossip to its four clients, ms", delay);
    }
}
