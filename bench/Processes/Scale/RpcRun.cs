using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.Scale;

/// <summary>
/// Measures how a program with default settings fetches missing blocks and receipts from one RPC endpoint. Each measurement
/// starts new processes, and covers a fixed time after a warm-up.
/// </summary>
internal static class RpcRun
{
    private const string Logs = "logs";
    private const string Receipts = "receipts";
    private const double Quota = 200;
    private const double Capacity = 5;

    /// <summary>Together, 256 blocks in flight.</summary>
    private const int PollerBatchBlocks = 16, PollerBatches = 16;

    private static readonly TimeSpan WarmUpTime = TimeSpan.FromSeconds(ScaleComparison.Setting("BENCH_WARM_UP_SECONDS", 10));
    private static readonly TimeSpan MeasuredTime = TimeSpan.FromSeconds(ScaleComparison.Setting("BENCH_SECONDS", 20));
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private static readonly Lazy<RepeatingChain> Small = new(static () => new RepeatingChain(transactions: 7));
    private static readonly Lazy<RepeatingChain> Large = new(static () => new RepeatingChain(transactions: 150));

    private static readonly EndpointProfile Near = new();
    private static readonly EndpointProfile Far = new() { RoundTrip = TimeSpan.FromMilliseconds(200) };

    public static (FigureGroups Groups, Func<Figures, Task> MeasureAsync)[] Scenarios { get; } =
    [
        (FigureGroups.Calls | FigureGroups.Poller, MeasureAgainstPollerAsync),
        (FigureGroups.Quota, MeasureQuotaAsync),
        (FigureGroups.Slow, MeasureSlowAsync),
        (FigureGroups.Far, MeasureFarAsync),
        (FigureGroups.Logs, static figures => MeasureCpuAsync(figures, "logs as JSON", Near, Logs)),
        (FigureGroups.Raw, static figures => MeasureCpuAsync(figures, "logs, raw", Near with { ServesRaw = true }, Logs)),
        (FigureGroups.Receipts, static figures => MeasureCpuAsync(figures, "`include=receipts`", Near, Receipts)),
        (FigureGroups.Range, MeasureRangeAsync),
        (FigureGroups.ClusterRange, MeasureClusterRangeAsync),
    ];

    private static async Task MeasureAgainstPollerAsync(Figures figures)
    {
        foreach ((string name, string? member) in ((string, string?)[])[("a range", null), ("logs", Logs)])
        {
            Window window = await MeasureProcessAsync(figures, Small.Value, Far, member);
            Window poller = await MeasurePollerAsync(Small.Value, hasReceipts: member is not null);
            figures.Add($"Calls per block of {name}", window.CallsPerBlock);
            figures.Add($"Blocks/s of {name}, 7 transactions, 200 ms away", window.Rate);
            figures.Add($"That rate of {name}, relative to the poller", window.Rate / poller.Rate);
        }
    }

    /// <summary>A block with its logs needs two calls.</summary>
    private static async Task MeasureQuotaAsync(Figures figures)
    {
        Window window = await MeasureProcessAsync(figures, Small.Value, Near with { Quota = Quota }, Logs);
        figures.Add($"Share of a quota of {Quota} calls/s that logs use", 2 * window.Rate / Quota);
    }

    /// <summary>The load is a range, because a stream would need a minute for its first chunk.</summary>
    private static async Task MeasureSlowAsync(Figures figures)
    {
        Window window = await MeasureProcessAsync(figures, Small.Value, Near with { Capacity = Capacity }, member: null);
        figures.Add($"Share of a slow endpoint's {Capacity} blocks/s that a range uses", window.RateBetweenSteps / Capacity);
    }

    private static async Task MeasureFarAsync(Figures figures) => figures.Add(
        "Blocks/s of logs, 150 transactions, 200 ms away", (await MeasureProcessAsync(figures, Large.Value, Far, Logs)).Rate);

    private static async Task MeasureCpuAsync(Figures figures, string name, EndpointProfile profile, string member) =>
        AddCpu(figures, $"{name}, 150 transactions", await MeasureProcessAsync(figures, Large.Value, profile, member));

    private static async Task MeasureRangeAsync(Figures figures) =>
        AddCpu(figures, "a range in one process, 7 transactions", await MeasureProcessAsync(figures, Small.Value, Near, null));

    private static async Task MeasureClusterRangeAsync(Figures figures)
    {
        await using StubEndpoint endpoint = new(Small.Value, Near);
        using TempDirectory directory = new();
        PostgresServer postgres = await PostgresServer.StartAsync(isDurable: true);
        await using BenchCluster cluster = new(figures.Program, postgres) { SiloVariables = [BackgroundCompiler.KeepAlive] };
        JsonObject settings = Small.Value.ToSettings(directory["rollup.json"], endpoint.Url, source: null);
        await cluster.StartSilosAsync(3, [settings], containerMib: 0);
        using GatewayClient gateway = new(await cluster.StartGatewayAsync(GatewayClient.TokenFlags));
        figures.Announce("a range", cluster.Silos);
        Window window = await SampleAsync(
            endpoint, () => cluster.Silos.Aggregate(cluster.PostgresTime, static (sum, silo) => sum + CpuOf(silo)),
            await StartRangeAsync(gateway));
        AddCpu(figures, "a range in three silos and PostgreSQL, 7 transactions", window);
    }

    private static void AddCpu(Figures figures, string name, Window window)
    {
        figures.Add($"CPU per block of {name}, ms", window.CpuPerBlock);
        figures.Add($"Blocks/s of {name}", window.Rate);
        if (window.RawCalls > 0) figures.Add($"Share of raw calls for {name}", (double)window.RawCalls / window.Calls);
    }

    /// <param name="member">The value of a stream's <c>include</c>; null for a range.</param>
    private static async Task<Window> MeasureProcessAsync(
        Figures figures, RepeatingChain chain, EndpointProfile profile, string? member)
    {
        await using StubEndpoint endpoint = new(chain, profile);
        await using StubEndpoint source = new(chain, new EndpointProfile { RoundTrip = TimeSpan.Zero });
        using TempDirectory directory = new();
        JsonObject settings = chain.ToSettings(directory["rollup.json"], endpoint.Url, member is null ? null : source.Url);
        using SingleProcess opsync = SingleProcess.WithDefaults(figures.Program, settings, BackgroundCompiler.KeepAlive);
        await opsync.WaitForStartAsync();
        figures.Announce(member ?? "a range", [opsync.Process]);
        if (member is null) return await SampleAsync(endpoint, Cpu, await StartRangeAsync(opsync.Gateway));

        long blocks = 0;
        int items = member == Logs ? chain.Logs : chain.Transactions;
        IndexerClient client = new(opsync.Gateway);
        return await SampleLoadAsync(
            endpoint, Cpu, () => Interlocked.Read(ref blocks),
            token => client.CountAsync(RepeatingChain.Heights, member, items, () => Interlocked.Increment(ref blocks), token));

        TimeSpan Cpu() => CpuOf(opsync.Process);
    }

    private static async Task<Window> MeasurePollerAsync(RepeatingChain chain, bool hasReceipts)
    {
        await using StubEndpoint endpoint = new(chain, Far);
        Poller poller = new(endpoint.Url, chain.Transactions, hasReceipts);
        return await SampleLoadAsync(
            endpoint, static () => TimeSpan.Zero, () => poller.Blocks,
            token => poller.FetchAsync(RepeatingChain.Heights, PollerBatchBlocks, PollerBatches, token));
    }

    /// <summary>The runtime keeps recompiling hot methods for many minutes, which would dominate a short measurement.</summary>
    private static TimeSpan CpuOf(ChildProcess process) => process.ProcessorTime - BackgroundCompiler.ReadTime(process);

    /// <returns>A function that returns the number of stored blocks.</returns>
    private static async Task<Func<Task<long>>> StartRangeAsync(GatewayClient gateway)
    {
        JsonNode posted = await gateway.PostRangeAsync(RepeatingChain.Heights);
        return async () =>
        {
            JsonNode status = await gateway.RefreshRangeAsync(posted);
            return $"{status["state"]}" == "running"
                ? (long?)status["stored"] ?? 0
                : throw new IOException($"The range ended during the measurement: {status.ToJsonString()}");
        };
    }

    /// <summary>Runs a load, which must not end by itself, for the time of one measurement.</summary>
    private static async Task<Window> SampleLoadAsync(
        StubEndpoint endpoint, Func<TimeSpan> readCpu, Func<long> readBlocks, Func<CancellationToken, Task> run)
    {
        using CancellationTokenSource stop = new();
        Task load = run(stop.Token);
        try
        {
            return await SampleAsync(endpoint, readCpu, async () =>
            {
                if (!load.IsCompleted) return readBlocks();
                await load;
                throw new IOException("The chain ended during the measurement.");
            });
        }
        finally
        {
            await stop.CancelAsync();
            await load.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task<Window> SampleAsync(StubEndpoint endpoint, Func<TimeSpan> readCpu, Func<Task<long>> readBlocks)
    {
        await Task.Delay(WarmUpTime);
        Stopwatch clock = Stopwatch.StartNew();
        List<(TimeSpan Time, long Blocks)> samples = [(TimeSpan.Zero, await readBlocks())];
        TimeSpan cpuBefore = readCpu();
        long callsBefore = endpoint.Calls;
        long rawCallsBefore = endpoint.RawCalls;
        while (clock.Elapsed < MeasuredTime)
        {
            await Task.Delay(PollInterval);
            long blocks = await readBlocks();
            samples.Add((clock.Elapsed, blocks));
        }

        return new Window(samples, endpoint.Calls - callsBefore, endpoint.RawCalls - rawCallsBefore, readCpu() - cpuBefore);
    }

    /// <summary>The measured time. Values per block are infinite if no block has arrived.</summary>
    private sealed record Window(List<(TimeSpan Time, long Blocks)> Samples, long Calls, long RawCalls, TimeSpan Cpu)
    {
        public double Rate => Blocks / Samples[^1].Time.TotalSeconds;

        /// <summary>The rate from the first step of progress to the last, for progress that comes in a few large steps.</summary>
        public double RateBetweenSteps => Samples.DistinctBy(static s => s.Blocks).ToArray() is [_, var first, .., var last]
            ? (last.Blocks - first.Blocks) / (last.Time - first.Time).TotalSeconds
            : Rate;

        public double CallsPerBlock => Calls / Blocks;

        public double CpuPerBlock => Cpu.TotalMilliseconds / Blocks;

        private double Blocks => Samples[^1].Blocks - Samples[0].Blocks;
    }
}
