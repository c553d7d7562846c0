using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures backfills from six peers while a cluster grows from one silo to three, and then to six.</summary>
internal sealed class SilosRun(Figures figures, BenchCluster cluster, GatewayClient gateway)
{
    private const int Peers = 6;

    private static readonly Backfill OneSilo = Backfill.From(RecordedChain.Large.First, warmUp: 256, measured: 448);
    private static readonly Backfill ThreeSilos = OneSilo.Next(warmUp: 256, measured: 1_280);
    private static readonly Backfill SixSilos = ThreeSilos.Next(warmUp: 384, measured: 2_304);
    private static readonly Backfill Large = SixSilos.Next(warmUp: 704, measured: 2_048);
    private static readonly Backfill Small = Backfill.From(RecordedChain.Small.First, warmUp: 24_576, measured: 16_384);

    public static async Task MeasureAsync(Figures figures, FigureGroups groups)
    {
        StoredChain chain = await RecordedChain.OpenAsync();
        using ServingPeers peers = new();
        await peers.StartAsync(figures.Program, chain, Peers);
        Backfill[] backfills = [OneSilo, ThreeSilos, SixSilos, Large, Small];
        JsonObject settings = await chain.ToSettingsAsync(
            peers.Rollup, backfills.SelectMany(static b => (BlockRange[])[b.WarmUp, b.Measured]), peers.Addresses);

        PostgresServer postgres = await PostgresServer.StartAsync(isDurable: true);
        await using BenchCluster cluster = new(figures.Program, postgres) { SiloVariables = [BackgroundCompiler.KeepAlive] };
        await cluster.StartSilosAsync(1, [settings], containerMib: 0, "--p2p-peer-rate", ScaleComparison.RateMax);
        using GatewayClient gateway = new(await cluster.StartGatewayAsync(GatewayClient.TokenFlags));
        SilosRun run = new(figures, cluster, gateway);
        double? rateOfOne = groups.HasFlag(FigureGroups.Scaling) ? await run.MeasureSlowedAsync(OneSilo, null) : null;

        await run.GrowAsync(3);
        if (groups.HasFlag(FigureGroups.Cpu))
        {
            // The small blocks come first, because they also get the code that runs once per block optimized.
            await run.MeasureCpuAsync(Small, "2 kB");
            await run.MeasureCpuAsync(Large, "130 kB");
        }

        if (rateOfOne is null) return;
        await run.MeasureSlowedAsync(ThreeSilos, rateOfOne);
        await run.GrowAsync(6);
        await run.MeasureSlowedAsync(SixSilos, rateOfOne);
    }

    /// <summary>Returns the least-squares slope of the stored blocks over time.</summary>
    private static double RateOf(List<(double Seconds, double Stored)> commits)
    {
        double meanSeconds = commits.Average(static c => c.Seconds);
        return commits.Sum(c => (c.Seconds - meanSeconds) * c.Stored) / commits.Sum(c => Math.Pow(c.Seconds - meanSeconds, 2));
    }

    private TimeSpan ReadCompilerTime() =>
        cluster.Silos.Aggregate(TimeSpan.Zero, static (sum, silo) => sum + BackgroundCompiler.ReadTime(silo));

    private async Task GrowAsync(int silos)
    {
        while (cluster.Silos.Count < silos) await cluster.AddSiloAsync();
        await Task.Delay(ClusterRun.RebalanceTime);
    }

    /// <remarks>The runtime keeps recompiling hot methods for many minutes, so that time is reported separately.</remarks>
    private async Task MeasureCpuAsync(Backfill backfill, string size)
    {
        await gateway.BackfillAsync(backfill.WarmUp);
        figures.Announce($"a backfill of {size} blocks", cluster.Silos);
        TimeSpan silosBefore = cluster.SiloTime;
        TimeSpan compilerBefore = ReadCompilerTime();
        TimeSpan postgresBefore = cluster.PostgresTime;
        double rate = await gateway.BackfillAsync(backfill.Measured);
        TimeSpan silos = (cluster.SiloTime - silosBefore) / backfill.Measured.Count;
        TimeSpan compiler = (ReadCompilerTime() - compilerBefore) / backfill.Measured.Count;
        TimeSpan postgres = (cluster.PostgresTime - postgresBefore) / backfill.Measured.Count;
        figures.Add($"CPU of three silos per backfilled block of {size}, ms", (silos - compiler).TotalMilliseconds);
        figures.Add($"Additional CPU of their background compilation per block of {size}, ms", compiler.TotalMilliseconds);
        figures.Add($"CPU of their PostgreSQL per block of {size}, ms", postgres.TotalMilliseconds);
        figures.Add($"Blocks/s of that backfill of {size}", rate);
    }

    /// <remarks>
    /// The rate is that between the first commit and the last tenth of the range. In a range this short, the start and the end,
    /// when some silos have nothing to upload, would otherwise count far more than in a real one.
    /// </remarks>
    private async Task<double> MeasureSlowedAsync(Backfill backfill, double? rateOfOne)
    {
        await gateway.BackfillAsync(backfill.WarmUp);
        string name = cluster.Silos.Count == 1 ? "Slowed uploads, 1 silo" : $"Slowed uploads, {cluster.Silos.Count} silos";
        SlowUploads uploads = new(cluster.Database);
        await uploads.BeginAsync();
        figures.Announce("slowed uploads", cluster.Silos);
        List<(double Seconds, double Stored)> commits = [];
        TimeSpan cpuBefore = cluster.SiloTime + cluster.PostgresTime;
        Stopwatch time = Stopwatch.StartNew();
        await gateway.BackfillAsync(backfill.Measured, stored =>
        {
            if (stored > commits.LastOrDefault().Stored && stored <= 0.9 * backfill.Measured.Count)
                commits.Add((time.Elapsed.TotalSeconds, stored));
        });
        time.Stop();
        TimeSpan cpu = cluster.SiloTime + cluster.PostgresTime - cpuBefore;
        TimeSpan delays = await uploads.EndAsync();
        if (commits.Count < 2) throw new IOException($"The range reported its progress only {commits.Count} times.");

        double rate = RateOf(commits);
        figures.Add($"{name}: blocks/s", rate);
        if (rateOfOne is { } one) figures.Add($"{name}: rate relative to one silo", rate / one);
        figures.Add($"{name}: mean number of concurrent uploads", delays / time.Elapsed);
        figures.Add($"{name}: cores that silos and PostgreSQL use", cpu / time.Elapsed);
        return rate;
    }

    /// <summary>The heights of one measurement.</summary>
    private sealed record Backfill(BlockRange WarmUp, BlockRange Measured)
    {
        public static Backfill From(ulong first, ulong warmUp, ulong measured)
        {
            BlockRange range = new(first, first + warmUp - 1);
            return new Backfill(range, range.Next(measured));
        }

        public Backfill Next(ulong warmUp, ulong measured) => From(Measured.Last + 1, warmUp, measured);
    }
}
