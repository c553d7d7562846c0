using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.StateSync;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Storing;
using OpSync.Storage;
using OpSync.Sync.Storing;

namespace OpSync.Bench.Micro.States;

/// <summary>The measured process: a silo that fetches a state, and nothing else.</summary>
internal static class TakingRun
{
    /// <summary>The argument that selects this mode.</summary>
    public const string Name = "taking";

    /// <summary>Runs the download in a separate process.</summary>
    /// <returns>Elapsed seconds, CPU seconds, stored items and bytes, and peak memory.</returns>
    public static async Task<(double Seconds, double Processor, long Items, long Bytes, long Memory)> StartAsync(
        string directory, GivingSide giving)
    {
        string program = Path.Combine(AppContext.BaseDirectory, "OpSync.Bench.Micro.dll");
        ProcessTextOutput run = await Process.RunAndCaptureTextAsync(
            "dotnet",
            ["exec", program, "states", Name, directory, $"{giving.Root.Root}", .. giving.Addresses.Select(static a => $"{a}")]);
        if (run.ExitStatus.ExitCode != 0)
            throw new InvalidOperationException($"The state did not come: {run.StandardOutput}{run.StandardError}");
        string[] outputFields = run.StandardOutput.Split(' ');
        long[] numbers = [.. outputFields.Select(static t => long.Parse(t, CultureInfo.InvariantCulture))];
        return (numbers[0] / 1_000.0, numbers[1] / 1_000.0, numbers[2], numbers[3], numbers[4]);
    }

    public static async Task<int> RunAsync(string[] args)
    {
        SampleChain chain = GivingSide.ChainOf(Hash32.Parse(args[1]));
        SampleBlock block = chain.Blocks(1).Single();
        BlockInfo facts = block.Facts;
        await using DataDirectory store = DataDirectory.OpenWriter(
            args[0], ChainIdentity.Of(chain.Spec));
        StoredBlock stored = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, block.ToWire());
        await store.Blocks.AppendAsync([new AppendItem(stored, TrustRank.Configured)], default);
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { DisableDefaults = true });
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains = [new ServedChain(chain.Spec, store.Blocks) { Tries = StateTries.In(store) }],
            State = store.State,
            Identity = identity,
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
        foreach (string text in args[2..])
        {
            Multiaddr.TryParse(text, out Multiaddr? address);
            await grains.GetChain(chain.Spec.ChainId).AddPeer($"{address!.PeerId}", [text], configured: true);
        }

        using Process self = Process.GetCurrentProcess();
        TimeSpan before = self.TotalProcessorTime;
        long began = Stopwatch.GetTimestamp();
        IStateSyncGrain states = grains.GetStateSync(chain.Spec.ChainId);
        StateReport report = (await states.Post(facts.Id)).Report!;
        for (; report.State == StateSyncState.Running; report = (await states.List())[0]) await Task.Delay(50);
        TimeSpan took = Stopwatch.GetElapsedTime(began);
        self.Refresh();
        TimeSpan used = self.TotalProcessorTime - before;
        await Console.Out.WriteAsync(report.State == StateSyncState.Complete
            ? $"{(long)took.TotalMilliseconds} {(long)used.TotalMilliseconds} {report.Stored} {report.StoredBytes} "
                + $"{self.PeakWorkingSet64}"
            : $"{report}");
        await host.StopAsync();
        return report.State == StateSyncState.Complete ? 0 : 1;
    }
}
