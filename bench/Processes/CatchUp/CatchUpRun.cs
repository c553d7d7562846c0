using System.Diagnostics;
using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.ProcessKit;
using OpSync.Storage;
using OpSync.Storage.Postgres;
using OpSync.Sync.Storing;
using OpSync.TestKit;

namespace OpSync.Bench.Processes.CatchUp;

/// <param name="CpuPerBlock">Processor time of the driver per delivered block, in milliseconds.</param>
/// <param name="PeakMemory">Peak resident memory of the driver, in MiB.</param>
/// <param name="WorstTipDelay">In milliseconds.</param>
internal sealed record CatchUpResult(
    double Seconds, double BlocksPerSecond, double CpuPerBlock, long PeakMemory, double WorstTipDelay)
{
    public override string ToString() => FormattableString.Invariant(
        $"{Seconds:0.0} s, {BlocksPerSecond:0} blocks/s, {CpuPerBlock:0.000} ms CPU, {PeakMemory} MiB, tip {WorstTipDelay:0} ms");
}

/// <summary>One catch-up. This process hosts the sequencer and the client at the tip. The driver is a child process.</summary>
/// <remarks>The chain grows during a run, so drivers are compared by their time per delivered block.</remarks>
internal static class CatchUpRun
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan PhaseTimeout = TimeSpan.FromMinutes(10);

    /// <param name="program">The <c>opsync</c> executable; null for the plain poster.</param>
    public static async Task<CatchUpResult> RunAsync(CatchUpLoad load, string? program, PostgresServer? postgres)
    {
        ulong now = (ulong)TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        SampleChain chain = load.Chain(now - (load.Stored * (ulong)load.BlockMilliseconds / 1_000));
        SampleBlock[] stored = [.. chain.Blocks(load.Stored)];
        using LaggingFleet fleet = new(chain.Spec.ChainId, load, Array.ConvertAll(stored, static b => b.Facts.Id));
        if (program is null)
        {
            using ChildProcess poster = ChildProcess.StartBenchmark(CatchUpPoster.Command);
            foreach (SampleBlock block in stored) await poster.Input.WriteLineAsync(PlainRun.WriteCall(block));
            foreach ((string url, ulong head) in fleet.Clients) await poster.Input.WriteLineAsync($"{url} {head}");
            return await MeasureAsync(load, chain, fleet, poster, block =>
            {
                string call = PlainRun.WriteCall(block);
                return () => poster.Input.WriteLineAsync(call);
            });
        }

        using TempDirectory directory = new();
        string? database = postgres is null ? null : await postgres.CreateDatabaseAsync();
        await StoreAsync(chain.Spec, stored, directory.Path, database);
        await using GossipOpNode opNode = await GossipOpNode.StartAsync(chain.Spec);
        string config = await FleetConfig.WriteAsync(
            directory.Path, chain.Spec, opNode, fleet.Clients.Select(static c => c.Url), database);
        using ChildProcess service = new(program, ["up", "--config", config, "--log-level", "error"]);
        await UntilAsync(() => opNode.HasSubscriber, service);
        return await MeasureAsync(load, chain, fleet, service, block => opNode.Prepare(block.Facts.Version, block.Ssz));
    }

    private static async Task StoreAsync(ChainSpec chain, SampleBlock[] blocks, string directory, string? database)
    {
        AppendItem[] items = Array.ConvertAll(blocks, static b => new AppendItem(
            new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, b.ToWire()), TrustRank.Signed));
        if (database is null)
        {
            string path = FleetConfig.ChainDirectory(directory, chain);
            await using DataDirectory data = DataDirectory.OpenWriter(path, ChainIdentity.Of(chain));
            await AppendAsync(data.Blocks);
            return;
        }

        PostgresOptions options = new() { ConnectionString = database };
        await using PostgresDatabase opened = await PostgresDatabase.OpenAsync(options, null, CancellationToken.None);
        await using PostgresBlockStore store = await opened.OpenBlocksAsync(ChainIdentity.Of(chain), CancellationToken.None);
        await AppendAsync(store);

        async Task AppendAsync(IBlockStore target)
        {
            foreach (AppendItem[] some in items.Chunk(32)) await target.AppendAsync(some, CancellationToken.None);
        }
    }

    /// <param name="prepare">Encodes a new block, and returns the action that passes it to the driver.</param>
    private static async Task<CatchUpResult> MeasureAsync(
        CatchUpLoad load, SampleChain chain, LaggingFleet fleet, ChildProcess driver, Func<SampleBlock, Func<Task>> prepare)
    {
        using CancellationTokenSource ended = new();
        Task sequencer = Task.Run(async () =>
        {
            foreach (SampleBlock block in chain.Blocks(long.MaxValue).Skip((int)load.Stored))
            {
                Func<Task> publish = prepare(block);
                TimeSpan early = chain.Spec.TimeOf(block.Facts.Number) - TimeProvider.System.GetUtcNow();
                await Task.Delay(early > TimeSpan.Zero ? early : TimeSpan.Zero, ended.Token);
                fleet.OnGossiped(block.Facts.Id);
                await publish();

                // Building the next block immediately would take a core from the delivery of this one.
                if (early > TimeSpan.Zero) await Task.Delay(load.BlockMilliseconds / 2, ended.Token);
            }
        });
        try
        {
            await UntilAsync(() => fleet.IsReady, driver);
            TimeSpan before = driver.ProcessorTime;
            long began = Stopwatch.GetTimestamp();
            fleet.Start();
            await UntilAsync(() => fleet.IsCaughtUp, driver);
            double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            double cpu = (driver.ProcessorTime - before).TotalMilliseconds;
            long payloads = fleet.Payloads;
            return new CatchUpResult(seconds, payloads / seconds, cpu / payloads, driver.Memory.Peak, fleet.WorstTipDelay);
        }
        finally
        {
            await ended.CancelAsync();
            await sequencer.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task UntilAsync(Func<bool> condition, ChildProcess driver)
    {
        using CancellationTokenSource deadline = new(PhaseTimeout);
        while (!condition())
        {
            if (driver.HasExited) throw new IOException("The measured process exited early.");
            await Task.Delay(PollInterval, deadline.Token);
        }
    }
}
