using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Hosting;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Chains;
using OpSync.Silo.Hosting;
using OpSync.Storage;
using OpSync.Sync.Chains;

namespace OpSync.Demo;

/// <summary>Demonstrates what the service does automatically, in a sequence of acts.</summary>
public static class DemoTour
{
    private const int BlocksBefore = 60;
    private const int BlocksWithheld = 12;
    private const int BlockMilliseconds = 500;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <param name="logTo">Configures logging for the service of the first act.</param>
    /// <returns>False if an act timed out.</returns>
    public static async Task<bool> RunAsync(string directory, Action<ILoggingBuilder> logTo, CancellationToken cancellationToken)
    {
        string rollup = Path.Combine(directory, "rollup.json");
        using DemoProcess sequencer = DemoProcess.Start(
            directory, "demo-sequencer", "--rollup", rollup, "--data-dir", Path.Combine(directory, "sequencer"),
            "--profile", "small", "--blocks", Text(BlocksBefore),
            "--block-ms", Text(BlockMilliseconds), "--withhold", Text(BlocksWithheld));
        string[] fields = (await sequencer.ReadLineAsync(cancellationToken)).Split(' ');
        if (!Address.TryParse(fields[1], out Address signer))
            throw new IOException("The demo sequencer did not report its signer address.");
        byte[] json = await File.ReadAllBytesAsync(rollup, cancellationToken);
        if (!RollupConfig.TryRead(json, out ChainSpec? chain, out string? error))
            throw new IOException($"The demo sequencer wrote an invalid rollup config: {error}.");

        string service = Path.Combine(directory, "service");
        return await FollowAsync(service, chain, sequencer, signer, fields[0], logTo, cancellationToken) is { } synced
            && await DemoRpcAct.PlayAsync(directory, rollup, chain, synced, cancellationToken)
            && await DemoEngineAct.PlayAsync(directory, rollup, chain, synced, cancellationToken)
            && await DemoStateAct.PlayAsync(directory, cancellationToken);
    }

    private static async Task<HeadsReport?> FollowAsync(
        string directory, ChainSpec chain, DemoProcess sequencer, Address signer, string address, Action<ILoggingBuilder> logTo,
        CancellationToken cancellationToken)
    {
        Print("Act 1: backfill a gap automatically");
        Print($"  A sequencer produces a block every {BlockMilliseconds} ms and gossips it, signed by {signer}.");
        await using DataDirectory store = DataDirectory.OpenWriter(directory, ChainIdentity.Of(chain));
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Secp256k1);
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(
            new HostApplicationBuilderSettings { DisableDefaults = true });
        logTo(builder.Logging);
        builder.AddOpSyncSilo(new SiloSettings
        {
            Chains =
                [new ServedChain(chain, store.Blocks) { Options = new() { Following = new FollowOptions { Signer = signer } } }],
            State = store.State,
            Identity = identity,
        });
        using IHost host = builder.Build();
        await host.StartAsync(cancellationToken);
        try
        {
            IGrainFactory grains = host.Services.GetRequiredService<IGrainFactory>();
            await grains.GetChain(chain.ChainId).AddPeer(address.Split('/')[^1], [address], configured: true);
            return await CloseGapAsync(grains.GetHeads(chain.ChainId), sequencer, cancellationToken);
        }
        finally
        {
            await host.StopAsync(CancellationToken.None);
        }
    }

    private static async Task<HeadsReport?> CloseGapAsync(
        IHeadGrain heads, DemoProcess sequencer, CancellationToken cancellationToken)
    {
        if (await UntilAsync(heads, static h => h is { Stored: not null, From: not null }, cancellationToken) is not { } first)
            return null;
        Print($"  Received, verified and stored block {first.From}. The service follows the chain by gossip alone.");

        // The sequencer reports the gap, because the service can close it between two polls.
        ulong headNumber = ulong.Parse(await sequencer.ReadLineAsync(cancellationToken), CultureInfo.InvariantCulture);
        long gossiped = Stopwatch.GetTimestamp();
        Print($"  The sequencer gossiped block {headNumber}, but not the {BlocksWithheld} blocks before it.");
        if (await UntilAsync(heads, h => h.Stored?.Number >= headNumber, cancellationToken) is not { } synced)
            return null;
        string seconds = Stopwatch.GetElapsedTime(gossiped).TotalSeconds.ToString("F1", CultureInfo.InvariantCulture);
        Print($"  Backfilled them from a peer and linked them by hash to the signed block in {seconds} s.");
        Print($"  The chain is complete from block {synced.From} to {synced.Stored!.Value.Number}.");
        return synced;
    }

    private static async Task<HeadsReport?> UntilAsync(
        IHeadGrain heads, Func<HeadsReport, bool> condition, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(started) < WaitTimeout)
        {
            HeadsReport report = await heads.GetReport();
            if (condition(report)) return report;
            await Task.Delay(PollInterval, cancellationToken);
        }

        Print("  Timed out. Run the demo with --verbose for logs.");
        return null;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    internal static void Print(string text) => Console.Out.WriteLine(text);
}
