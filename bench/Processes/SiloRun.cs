using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Globalization;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Nodes;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Chains;
using static OpSync.Bench.Processes.Measurement;

namespace OpSync.Bench.Processes;

/// <summary>The measured process: a silo that follows the chains, and nothing else.</summary>
internal static class SiloRun
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private static readonly Dictionary<string, List<double>> Durations = new()
    {
        ["opsync.libp2p.gossip.forward.duration"] = [],
        ["opsync.libp2p.gossip.relay.duration"] = [],
        ["opsync.gossip.store.duration"] = [],
    };

    public static async Task<int> RunAsync(Load load, string directory, Mode mode)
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
            chains.Add(new ServedChain(chain.Spec, stores[i].Blocks) { Options = new() { Following = following } });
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

        Console.WriteLine(host.Services.GetRequiredService<SiloAddresses>().Listen[0]);
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        ulong chainId = chains[0].Spec.ChainId;
        while ((await grains.GetHeads(chainId).GetReport()).Stored is null) await Task.Delay(PollInterval);

        string[] urls = (await NextPhaseAsync()).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        INodeGrain[] nodes = [.. urls.Select((_, i) => grains.GetNode($"client-{i}"))];
        await Task.WhenAll(nodes.Select((node, i) => node.Configure(
            new NodeSetup { ChainId = chainId, Kind = NodeKind.Engine, Url = urls[i], IsSoleDriver = mode == Mode.Sole })));
        foreach (INodeGrain node in mode == Mode.Failover ? nodes : [])
        {
            while ((await node.GetReport())?.State != NodeState.Standby) await Task.Delay(PollInterval);
        }

        await NextPhaseAsync();
        foreach (List<double> durations in Durations.Values)
        {
            lock (durations) durations.Clear();
        }

        long began = Stopwatch.GetTimestamp();
        TimeSpan paused = GC.GetTotalPauseDuration();
        int collections = GC.CollectionCount(0);
        await ReadLineAsync();
        paused = GC.GetTotalPauseDuration() - paused;
        PrintLine($"garbage collections: {GC.CollectionCount(0) - collections}, paused for {paused.TotalMilliseconds:0} ms");
        Print(load, Stopwatch.GetElapsedTime(began));
        int failovers = (await Task.WhenAll(nodes.Select(static n => n.GetReport()))).Count(static r => r?.Failover is not null);
        if (failovers != (mode == Mode.Failover ? nodes.Length : 0))
            throw new InvalidOperationException($"Invalid run: {failovers} of {nodes.Length} clients failed over.");
        await NextPhaseAsync();
        await host.StopAsync();
        foreach (DataDirectory store in stores) await store.DisposeAsync();
        return 0;
    }

    private static void Print(Load load, TimeSpan took)
    {
        foreach ((string name, List<double> durations) in Durations)
        {
            double[] sorted;
            lock (durations) sorted = [.. durations.Order()];
            if (sorted.Length == 0) continue;
            double At(double share) => 1_000 * sorted[Math.Min(sorted.Length - 1, (int)(share * sorted.Length))];
            PrintLine($"{name}: p50 {At(0.5):0.00} ms, p99 {At(0.99):0.00} ms, {sorted.Length} blocks");
        }

        int blocks = Durations["opsync.gossip.store.duration"].Count;
        double due = took.TotalMilliseconds / load.BlockMilliseconds * load.Chains;
        PrintLine($"blocks stored: {blocks} of {due:0}");
    }

    private static MeterListener Listen()
    {
        MeterListener listener = new()
        {
            InstrumentPublished = static (instrument, self) =>
            {
                if (Durations.ContainsKey(instrument.Name)) self.EnableMeasurementEvents(instrument);
            },
        };
        listener.SetMeasurementEventCallback<double>(static (instrument, value, _, _) =>
        {
            List<double> durations = Durations[instrument.Name];
            lock (durations) durations.Add(value);
        });
        listener.Start();
        return listener;
    }

    private static Task<string> NextPhaseAsync()
    {
        Console.WriteLine(MeasuredProcess.Ready);
        return ReadLineAsync();
    }

    /// <summary>Console reads block, so they get their own thread instead of one of the silo's.</summary>
    private static Task<string> ReadLineAsync() => Task.Factory.StartNew(
        static () => Console.ReadLine() ?? "", CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
}
