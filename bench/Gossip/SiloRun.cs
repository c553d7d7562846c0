using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts.Nodes;
using OpSync.Demo.Samples;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Heads;

namespace OpSync.Bench.Gossip;

/// <summary>The measured process: a silo that follows the chains, and nothing else.</summary>
internal static class SiloRun
{
    /// <summary>Output line that marks the start of the measurement.</summary>
    public const string Measuring = "measuring";

    /// <summary>Output line that asks the parent process to stop sending blocks.</summary>
    public const string Quiet = "quiet";

    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(8);

    private static readonly Dictionary<string, List<double>> s_durations = new()
    {
        ["opsync.libp2p.gossip.forward.duration"] = [],
        ["opsync.libp2p.gossip.relay.duration"] = [],
        ["opsync.gossip.store.duration"] = [],
    };

    public static async Task<int> RunAsync(Load load, string directory, bool isSoleDriver)
    {
        List<DataDirectory> stores = [];
        List<ServedChain> chains = [];
        for (int i = 0; i < load.Chains; i++)
        {
            SampleChain chain = load.Chain(i);
            using SampleSequencer sequencer = Load.Sequencer(chain);
            ChainIdentity identity = new(chain.Spec.ChainId, chain.Spec.Genesis.Hash);
            string name = chain.Spec.ChainId.ToString(CultureInfo.InvariantCulture);
            stores.Add(DataDirectory.OpenWriter(Path.Combine(directory, name), identity));
            FollowOptions following = new() { Signer = sequencer.Address };
            chains.Add(new ServedChain(chain.Spec, stores[i].Blocks) { Following = following });
        }

        using PeerIdentity peer = PeerIdentity.Create(KeyType.Secp256k1);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = chains,
            State = stores[0].State,
            Identity = peer,
            Listen = [Multiaddr.FromEndPoint(new IPEndPoint(IPAddress.Loopback, 0))],
        });
        using MeterListener listener = Listen();
        using IHost host = builder.Build();
        await host.StartAsync();

        using Process self = Process.GetCurrentProcess();
        await Console.Out.WriteLineAsync(host.Services.GetRequiredService<SiloAddresses>().Listen[0].ToString());
        string clients = await Console.In.ReadLineAsync() ?? "";   // the peers are connected
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        foreach ((int i, string url) in clients.Split(' ', StringSplitOptions.RemoveEmptyEntries).Index())
            await grains.GetNode($"client-{i}").Configure(new NodeSetup
            {
                ChainId = chains[0].Spec.ChainId,
                Kind = NodeKind.Engine,
                Url = url,
                IsSoleDriver = isSoleDriver,
            });

        await Task.Delay(load.WarmUp);
        PrintLine($"{Measuring}");
        foreach (List<double> durations in s_durations.Values)
        {
            lock (durations) durations.Clear();
        }

        TimeSpan before = Refreshed(self).TotalProcessorTime;
        long began = Stopwatch.GetTimestamp();
        await Task.Delay(TimeSpan.FromSeconds(load.Seconds));
        TimeSpan used = Refreshed(self).TotalProcessorTime - before, took = Stopwatch.GetElapsedTime(began);
        Print(load, took);
        NodeReport?[] reports = await Task.WhenAll(
            Enumerable.Range(0, load.Clients).Select(i => grains.GetNode($"client-{i}").GetReport()));
        if (reports.Length > 0) PrintLine($"clients that failed over: {reports.Count(static r => r?.Failover is not null)}");

        // Measure the silo's idle load, such as timers, to subtract it from the cost per block.
        PrintLine($"{Quiet}");
        await Task.Delay(IdleTime);
        before = Refreshed(self).TotalProcessorTime;
        await Task.Delay(IdleTime);
        double idle = (Refreshed(self).TotalProcessorTime - before) / IdleTime;
        double blocks = took.TotalMilliseconds / load.BlockMilliseconds * load.Chains;
        PrintLine($"processor: {100 * (used / took):0.0} % of a core, {100 * idle:0.0} % without blocks");
        PrintLine($"processor time a block: {(used - (idle * took)).TotalMilliseconds / blocks:0.00} ms");
        PrintLine($"resident memory: {self.WorkingSet64 >> 20} MiB, at most {self.PeakWorkingSet64 >> 20} MiB");
        await host.StopAsync();
        foreach (DataDirectory store in stores) await store.DisposeAsync();
        return 0;
    }

    private static void Print(Load load, TimeSpan took)
    {
        foreach ((string name, List<double> durations) in s_durations)
        {
            double[] sorted;
            lock (durations) sorted = [.. durations.Order()];
            if (sorted.Length == 0) continue;
            double At(double share) => 1_000 * sorted[Math.Min(sorted.Length - 1, (int)(share * sorted.Length))];
            PrintLine($"{name}: p50 {At(0.5):0.00} ms, p99 {At(0.99):0.00} ms, {sorted.Length} blocks");
        }

        int blocks = s_durations["opsync.gossip.store.duration"].Count;
        double due = took.TotalMilliseconds / load.BlockMilliseconds * load.Chains;
        PrintLine($"blocks stored: {blocks} of {due:0}");
    }

    private static MeterListener Listen()
    {
        MeterListener listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (s_durations.ContainsKey(instrument.Name)) self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<double>(static (instrument, value, _, _) =>
        {
            List<double> durations = s_durations[instrument.Name];
            lock (durations) durations.Add(value);
        });
        listener.Start();
        return listener;
    }

    private static Process Refreshed(Process process)
    {
        process.Refresh();
        return process;
    }

    private static void PrintLine(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
