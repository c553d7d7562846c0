using System.Text.Json.Nodes;
using OpSync.Bench.Processes.ManyChains;
using OpSync.TestKit;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes.Scale;

/// <summary>Measures one process with SQLite, to which a peer serves the <see cref="RecordedChain"/>.</summary>
internal static class InstanceRun
{
    private const int Starts = 3;

    /// <summary>Short enough for a stable median within one backfill.</summary>
    private const int BusyBlockMilliseconds = 250;

    private static readonly BlockRange First = new(1, 1);
    private static readonly BlockRange JsonRange = new(1, 128);
    private static readonly BlockRange WarmUp = new(1, 1_024);
    private static readonly BlockRange BesideTip = WarmUp.Next(3_072);

    public static async Task MeasureAsync(Figures figures, FigureGroups groups)
    {
        StoredChain chain = await RecordedChain.OpenAsync();
        using ServingPeers peer = new();
        await peer.StartAsync(figures.Program, chain, count: 1);
        JsonObject settings = await chain.ToSettingsAsync(peer.Rollup, [First, WarmUp, BesideTip], peer.Addresses);
        if (groups.HasFlag(FigureGroups.Formats)) await MeasureFormatsAsync(figures, settings);
        if (groups.HasFlag(FigureGroups.Start)) await MeasureStartAsync(figures, settings);
        if (groups.HasFlag(FigureGroups.Busy)) await MeasureBusyTipAsync(figures, settings);
    }

    private static async Task MeasureFormatsAsync(Figures figures, JsonObject settings)
    {
        using SingleProcess opsync = new(figures.Program, settings);
        await opsync.WarmUpAsync(WarmUp);
        figures.Announce("a `header` stream", [opsync.Process]);
        double cpu = await opsync.MeasureCpuAsync(WarmUp, () => TextStream.ReadAsync(opsync.Gateway, WarmUp, "header"));
        figures.Add("CPU per block of a `header` stream, ms", cpu);

        figures.Announce("a `json` stream", [opsync.Process]);
        double bytes = 0;
        cpu = await opsync.MeasureCpuAsync(
            JsonRange, async () => bytes = await TextStream.ReadAsync(opsync.Gateway, JsonRange, "json", "zstd, gzip"));
        figures.Add("CPU per block of a `json` stream that accepts zstd and gzip, ms", cpu);
        figures.Add("Bytes per block of that stream", bytes / JsonRange.Count);
    }

    /// <remarks>Each start has an empty data directory. The peer's start has already loaded the program from the disk.</remarks>
    private static async Task MeasureStartAsync(Figures figures, JsonObject settings)
    {
        List<double> seconds = [];
        for (int i = 0; i < Starts; i++)
        {
            using SingleProcess opsync = new(figures.Program, settings);
            await opsync.WaitForStartAsync();
            await TextStream.ReadAsync(opsync.Gateway, First, "header");
            seconds.Add(opsync.ProcessorTime.TotalSeconds);
        }

        figures.Add("CPU from the start of `opsync up` to its first block, s", Median(seconds));
    }

    private static async Task MeasureBusyTipAsync(Figures figures, JsonObject settings)
    {
        using TempDirectory directory = new();
        await using DrivenChain live = await DrivenChain.StartAsync(
            directory.Path, IdleRun.FourClients(index: 1) with { BlockMilliseconds = BusyBlockMilliseconds });
        using SingleProcess opsync = new(figures.Program, live, settings);
        await opsync.WarmUpAsync(WarmUp);
        await live.WaitForDeliveryAsync(live.Head + 1);

        figures.Announce("the tip during a backfill", [opsync.Process]);
        ulong first = live.Head + 1;
        double rate = await opsync.Gateway.BackfillAsync(BesideTip);
        double delay = await live.MedianDelayToAllAsync(first);
        figures.Add("Median delay from gossip to four clients during a backfill, ms", delay);
        figures.Add("Blocks/s of the backfill beside those clients", rate);
    }
}
