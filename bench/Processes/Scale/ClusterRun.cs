using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;
using static OpSync.Bench.Processes.Scale.ScaleComparison;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures three silos and a gateway, which have a live chain and an old one that six peers serve.</summary>
internal sealed class ClusterRun(Figures figures, BenchCluster cluster, GatewayClient gateway, ServingPeers peers)
{
    private const int Silos = 3;
    private const int Peers = 6;

    // Each backfill has its own heights of the old chain.
    private static readonly BlockRange Posted = StreamLoad.Stored.Next(3_072);
    private static readonly BlockRange MissingWarmUp = Posted.Next(512);
    private static readonly BlockRange PostedBefore = MissingWarmUp.Next(Posted.Count);
    private static readonly BlockRange Missing = PostedBefore.Next(Posted.Count);
    private static readonly BlockRange PostedAfter = Missing.Next(Posted.Count);
    private static readonly BlockRange BesideStreams = PostedAfter.Next(4_096);
    private static readonly BlockRange AfterRestart = BesideStreams.Next(2_048);

    /// <summary>Time after a silo has joined in which grains move to it: 10 s of probes, then one peer per second.</summary>
    public static readonly TimeSpan RebalanceTime = TimeSpan.FromSeconds(20);

    private DrivenChain LiveChain => cluster.Chains[0];

    public static Task<StoredChain> OpenChainAsync() => StoredChain.OpenAsync(BlockBytes, AfterRestart.Last);

    public static async Task MeasureAsync(Figures figures, FigureGroups groups)
    {
        StoredChain chain = await OpenChainAsync();
        using ServingPeers peers = new();
        await peers.StartAsync(figures.Program, chain, Peers);
        BlockRange[] ranges =
            [StreamLoad.Stored, Posted, MissingWarmUp, PostedBefore, Missing, PostedAfter, BesideStreams, AfterRestart];
        JsonObject old = await chain.ToSettingsAsync(peers.Rollup, ranges, peers.Addresses);

        PostgresServer postgres = await PostgresServer.StartAsync(isDurable: true, countsStatements: true);
        await using BenchCluster cluster = new(figures.Program, postgres);
        DrivenChain live = await cluster.AddChainAsync(
            new DrivenChainOptions(Index: 1, BlockMilliseconds: 1_000) { BlockBytes = BlockBytes });
        await cluster.StartSilosAsync(Silos, [live.ToChainSettings(), old], containerMib: 0, "--p2p-peer-rate", RateMax);
        Task rebalanced = Task.Delay(RebalanceTime);
        using GatewayClient gateway = new(await cluster.StartGatewayAsync(GatewayClient.TokenFlags));
        await gateway.BackfillAsync(StreamLoad.Stored);
        await cluster.WaitForChainsAsync(static c => c.IsAtTip);
        PrintLine($"{figures.Clock.Elapsed.TotalSeconds,5:0} s  The cluster has started, and has warmed up with a backfill.");

        ClusterRun run = new(figures, cluster, gateway, peers);
        if (groups.HasFlag(FigureGroups.Streams))
        {
            foreach (StreamRoute route in Enum.GetValues<StreamRoute>()) await run.MeasureStreamsAsync(route);
        }

        // Moving grains would add statements, and peers that have not moved yet would put the downloads on one silo.
        if ((groups & (FigureGroups.Followers | FigureGroups.Backfill | FigureGroups.Tip)) != 0) await rebalanced;
        if (groups.HasFlag(FigureGroups.Followers)) await run.MeasureFollowersAsync();
        if (groups.HasFlag(FigureGroups.Backfill))
        {
            await run.MeasureBackfillAsync(chain.Spec.ChainId);
            await run.MeasureMissingBlocksAsync();
        }

        if (groups.HasFlag(FigureGroups.Tip)) await run.MeasureTipAsync();
        if (groups.HasFlag(FigureGroups.Restart)) await run.MeasureRestartAsync();
    }

    private async Task MeasureFollowersAsync()
    {
        FollowerLoad load = new(gateway, LiveChain, cluster.Database);
        (double delay, double statementsOfOne) = await load.MeasureAsync(followers: 1, blocks: 10);
        figures.Add("Median delay from gossip to a follower, ms", delay);
        figures.Add("Statements per new block with one follower", statementsOfOne);
        (_, double statements) = await load.MeasureAsync(followers: 50, blocks: 5);
        figures.Add("Statements per new block with 50 followers, relative to one", statements / statementsOfOne);
    }

    private async Task MeasureStreamsAsync(StreamRoute route)
    {
        await StreamLoad.WarmUpAsync(gateway, route);
        TcpTraffic before = await TcpTraffic.ReadAsync();
        TimeSpan cpuBefore = ReadCpu();
        StreamTotals totals = await StreamLoad.RunAsync(gateway, route);
        TimeSpan cpu = ReadCpu() - cpuBefore;

        // The gateway reaches PostgreSQL through a Unix socket, so apart from ten requests, these bytes come from silos.
        double received = (await TcpTraffic.ReadAsync()).ReceivedSince(before, cluster.Gateway!);
        figures.Add("CPU per block of ten streams from three silos, ms", cpu.TotalMilliseconds / totals.Blocks, route);
        figures.Add("Blocks/s of ten streams from three silos", totals.Blocks / totals.Duration.TotalSeconds, route);
        figures.Add("Bytes from silos to the gateway, per streamed byte", received / totals.Bytes, route);
    }

    private async Task MeasureBackfillAsync(ulong chainId)
    {
        TcpTraffic before = await TcpTraffic.ReadAsync();
        TimeSpan cpuBefore = ReadCpu();
        Task<double> backfill = gateway.BackfillAsync(Posted);
        double locked = await ChainLockSampler.MeasureAsync(cluster.Database, chainId, backfill);
        double rate = await backfill;
        figures.Add("CPU per block of a backfill from six peers, ms", (ReadCpu() - cpuBefore).TotalMilliseconds / Posted.Count);
        figures.Add("Blocks/s of a backfill from six peers", rate);
        figures.Add("Share of that backfill in which the chain is locked", locked);
        figures.Add("Share of its bytes that the busiest silo downloads", await ReadBusiestShareAsync(before, Posted));
    }

    /// <remarks>
    /// Posted ranges run before and after the stream, because the processes still get faster as hot methods are recompiled. The
    /// first backfill is no baseline, because sampling the chain lock slows it down.
    /// </remarks>
    private async Task MeasureMissingBlocksAsync()
    {
        await gateway.StreamAsync(StreamRoute.Stream, MissingWarmUp);
        double rateBefore = await gateway.BackfillAsync(PostedBefore);
        TcpTraffic before = await TcpTraffic.ReadAsync();
        await gateway.RequireStatusAsync(Missing.First, HttpStatusCode.NotFound);
        long started = Stopwatch.GetTimestamp();
        await gateway.StreamAsync(StreamRoute.Stream, Missing);
        double rate = Missing.Count / Stopwatch.GetElapsedTime(started).TotalSeconds;
        await ReadBusiestShareAsync(before, Missing);   // fails unless the blocks were downloaded meanwhile
        double rateAfter = await gateway.BackfillAsync(PostedAfter);
        figures.Add("Blocks/s of a posted range before the stream over missing blocks", rateBefore);
        figures.Add("Blocks/s of a posted range after that stream", rateAfter);
        figures.Add("Rate of the stream over missing blocks, relative to a posted range", 2 * rate / (rateBefore + rateAfter));
    }

    private async Task MeasureTipAsync()
    {
        Task<double> backfill = gateway.BackfillAsync(BesideStreams);
        Task<StreamTotals> streams = StreamLoad.RunAsync(gateway, StreamRoute.Stream, until: backfill);
        ulong first = LiveChain.Head + 1;
        double rate = await backfill;
        ulong last = Math.Max(first, LiveChain.Head);
        await streams;

        // A block that the load has held back must count with its whole delay.
        await cluster.WaitForChainsAsync(c => c.Delays.ContainsKey(last));
        double delay = Median(LiveChain.Delays.Where(d => d.Key >= first && d.Key <= last).Select(static d => d.Value));
        figures.Add("Median delay at another chain's tip during ten streams and a backfill, ms", delay);
        figures.Add("Blocks/s of that backfill", rate);
    }

    private async Task MeasureRestartAsync()
    {
        // The busiest silo restarts, so that its peers must move away, and some of them back.
        TcpTraffic traffic = await TcpTraffic.ReadAsync();
        long[] downloaded = DownloadedSince(new TcpTraffic(), traffic);
        await cluster.RestartSiloAsync(Array.IndexOf(downloaded, downloaded.Max()));
        await Task.Delay(RebalanceTime);

        traffic = await TcpTraffic.ReadAsync();
        await gateway.BackfillAsync(AfterRestart);
        figures.Add("Share that the busiest silo downloads after a restart", await ReadBusiestShareAsync(traffic, AfterRestart));
    }

    /// <exception cref="IOException">The connections to the peers do not account for the range.</exception>
    private async Task<double> ReadBusiestShareAsync(TcpTraffic before, BlockRange range)
    {
        long[] downloaded = DownloadedSince(before, await TcpTraffic.ReadAsync());
        if (downloaded.Sum() < CompressedShareMin * range.Count * BlockBytes)
            throw new IOException($"The open connections received only {downloaded.Sum()} bytes for {range.Count} blocks.");
        return (double)downloaded.Max() / downloaded.Sum();
    }

    private long[] DownloadedSince(TcpTraffic before, TcpTraffic now) =>
        [.. cluster.Silos.Select(silo => now.ReceivedSince(before, silo, peers.Listeners.Select(static l => l.Port)))];

    /// <summary>Returns the processor time of the silos, the gateway and PostgreSQL.</summary>
    private TimeSpan ReadCpu() => cluster.SiloTime + cluster.Gateway!.ProcessorTime + cluster.PostgresTime;
}
