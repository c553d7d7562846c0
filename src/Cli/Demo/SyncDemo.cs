using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Blocks;
using OpSync.Cli.Output;
using OpSync.Cli.Sync;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Fetching;
using OpSync.Storage;
using OpSync.Sync.Peers;

namespace OpSync.Cli.Demo;

/// <summary>Syncs a generated range from peers in separate processes, and verifies it.</summary>
/// <param name="count">Number of blocks.</param>
internal sealed class SyncDemo(string directory, int count, SampleProfile profile)
{
    /// <summary>Maximum number of blocks that the downstream peer fetches from the synced store.</summary>
    private const int NextPeerBlocksMax = 200;

    public required int PeerCount { get; init; }

    public required PeerLinkOptions Links { get; init; }

    /// <summary>True to also measure the disk and a downstream peer, and to print only the measurements, as JSON.</summary>
    public bool PrintsJson { get; init; }

    public bool IsVerbose { get; init; }

    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        string rollup = Path.Combine(directory, "rollup.json");
        string source = Path.Combine(directory, "source");
        if (!PrintsJson) Terminal.WriteError("Part 1: download a range of blocks from untrusted peers, and verify it.");
        Terminal.WriteError($"Generating a chain of {count} blocks ({profile.ToString().ToLowerInvariant()} profile) ...");
        GeneratedChain chain = await MakeChainAsync(rollup, source, cancellationToken);

        DemoRole[] roles = [.. Enumerable.Range(0, PeerCount).Select(i => RoleOf(i, PeerCount))];
        Terminal.WriteError(
            $"Starting {PeerCount} serving peers: {string.Join(", ", roles.Select(r => r.ToString().ToLowerInvariant()))} ...");
        List<DemoProcess> processes = [];
        try
        {
            foreach (DemoRole role in roles)
            {
                processes.Add(DemoProcess.Start(
                    directory, "demo-peer", "--rollup", rollup, "--data-dir", source, "--role", role.ToString()));
            }

            List<NamedPeer> addresses = [];
            foreach (DemoProcess process in processes)
            {
                addresses.Add(NamedPeer.Read("peer", await process.ReadLineAsync(cancellationToken)));
            }

            return await FillAsync(chain, roles, addresses, cancellationToken);
        }
        finally
        {
            foreach (DemoProcess process in processes) process.Dispose();
        }
    }

    private async Task<int> FillAsync(
        GeneratedChain generated, DemoRole[] roles, List<NamedPeer> addresses, CancellationToken cancellationToken)
    {
        (ChainSpec chain, BlockId tip, long sszBytes) = generated;
        Terminal.WriteError("Syncing the range, without the rate limits that public peers need ...");
        SyncPlan plan = new()
        {
            First = tip.Number - (ulong)count + 1,
            Last = tip.Number,
            Anchor = tip,
            AnchorRank = TrustRank.Finalized,   // only a finalized block proves that a peer is malicious
            Addresses = addresses,

            // Otherwise, the honest peers may finish before the malicious one responds. Measurements do not wait for it.
            FirstPeer = !PrintsJson && roles[^1] == DemoRole.Lying ? addresses[^1].Id : null,
            LogLevel = IsVerbose ? LogLevel.Information : LogLevel.Error,
            Peers = new PeerPolicyOptions { Rate = 1e6, Burst = 1_000_000, LearnsRate = false, InFlightMax = 32 },
            Links = Links,
        };
        string target = Path.Combine(directory, "filled");
        SyncOutcome outcome;
        SyncJson sync;
        long verified;
        string? problem;
        await using (DataDirectory store = DataDirectory.OpenWriter(target, ChainIdentity.Of(chain)))
        {
            using PeerIdentity identity = IdentityFile.LoadOrCreate(Path.Combine(target, IdentityFile.DefaultName));
            using ProgressLine progress = new();
            outcome = await new SyncSession(chain, store, identity, plan).RunAsync(progress.Show, cancellationToken);
            progress.Clear();
            sync = SyncPrinter.ToJson(chain, plan, outcome);   // before verification, which would inflate the peak memory
            (verified, problem) = await StoreChecks.VerifyAsync(store.Blocks, chain, tip, cancellationToken);
        }

        if (!PrintsJson)
        {
            PrintResult(sync, verified, problem);
            return ExitCodeOf(outcome, isOk: problem is null && verified == count);
        }

        double raw = RawDisk.Measure(directory);
        (SyncJson? next, double nextSeconds) = outcome.ExitCode == ExitCode.Done
            ? await NextPeerAsync(directory, target, tip, Math.Min(count, NextPeerBlocksMax), cancellationToken)
            : (null, 0);
        long nextBlocks = (long)(next?.Stored ?? 0);
        long quarantined = next?.Quarantined ?? 0;
        bool ok = outcome.ExitCode == ExitCode.Done && problem is null
            && verified == count && nextBlocks == Math.Min(count, NextPeerBlocksMax);
        DemoJson result = new()
        {
            Profile = profile.ToString().ToLowerInvariant(),
            Blocks = count,
            SszBytes = sszBytes,
            Sync = sync,
            Roles = [.. roles.Select(r => r.ToString().ToLowerInvariant())],
            SecondsToFirstBlock = next?.SecondsToFirstBlock ?? 0,
            Commits = outcome.Commits,
            BlocksPerCommit = outcome.Commits > 0 ? Math.Round((double)count / outcome.Commits, 1) : 0,
            RawSyncedWriteMegabytesPerSecond = Math.Round(raw, 1),
            StoredMegabytesPerSecond = sync.Seconds > 0 ? Math.Round(sync.Bytes / 1e6 / sync.Seconds, 1) : 0,
            Verified = verified,
            NextPeerBlocks = nextBlocks,
            NextPeerSeconds = Math.Round(nextSeconds, 3),
            NextPeerQuarantined = quarantined,
            Ok = ok,
        };
        Console.Out.WriteLine(JsonSerializer.Serialize(result, CliJson.Default.DemoJson));
        return ExitCodeOf(outcome, ok);
    }

    private static int ExitCodeOf(SyncOutcome outcome, bool isOk) =>
        outcome.ExitCode == ExitCode.Done && !isOk ? ExitCode.Failed : outcome.ExitCode;

    private static void PrintResult(SyncJson sync, long verified, string? problem)
    {
        if (sync.Reason.Length > 0) Terminal.WriteError(sync.Reason);
        if (sync.Peers.Any(static p => p.Rejected > 0))
            Terminal.WriteError("The lying peer was caught: its forged blocks do not link to the trusted block.");
        Terminal.WriteError(problem is null
            ? $"Verified: {verified} stored blocks decoded, hashed and linked to the trusted block."
            : $"Verification failed: {problem}");
    }

    private async Task<GeneratedChain> MakeChainAsync(string rollup, string source, CancellationToken cancellationToken)
    {
        using DemoProcess maker = DemoProcess.Start(
            Path.GetDirectoryName(rollup)!, "demo-chain", "--rollup", rollup, "--data-dir", source,
            "--blocks", count.ToString(CultureInfo.InvariantCulture), "--profile", profile.ToString());
        (int exitCode, string output) = await maker.FinishAsync(cancellationToken);
        string[] words = output.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        if (exitCode != ExitCode.Done || words.Length != 2)
            throw new CommandFailedException("Failed to generate the demo chain.");
        long sszBytes = long.Parse(words[1], CultureInfo.InvariantCulture);
        return new GeneratedChain(ValueParser.Chain(null, rollup), ValueParser.Block("tip", words[0]), sszBytes);
    }

    /// <summary>
    /// Serves the synced store from a read-only process, over payload_by_number only, and syncs another process from it.
    /// </summary>
    /// <returns>The result of that sync, or null if it failed.</returns>
    private static async Task<(SyncJson? Result, double Seconds)> NextPeerAsync(
        string directory, string filled, BlockId tip, int count, CancellationToken cancellationToken)
    {
        string rollup = Path.Combine(directory, "rollup.json");
        using DemoProcess server = DemoProcess.Start(
            directory, "demo-peer", "--rollup", rollup, "--data-dir", filled, "--role", nameof(DemoRole.OpNode));
        string address = await server.ReadLineAsync(cancellationToken);
        long started = Stopwatch.GetTimestamp();
        using DemoProcess next = DemoProcess.Start(
            directory, "sync", "--rollup", rollup, "--peer", address,
            "--first", (tip.Number - (ulong)count + 1).ToString(CultureInfo.InvariantCulture),
            "--last", tip.Number.ToString(CultureInfo.InvariantCulture),
            "--anchor", tip.ToString(), "--data-dir", Path.Combine(directory, "next"),
            "--peer-rate", "100000", "--timeout", "180", "--json");
        (int exitCode, string output) = await next.FinishAsync(cancellationToken);
        double seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        return (
            exitCode == ExitCode.Done
                ? JsonSerializer.Deserialize(output.TrimEnd().Split('\n')[^1], CliJson.Default.SyncJson)
                : null,
            seconds);
    }

    private static DemoRole RoleOf(int index, int count) => count < 3
        ? DemoRole.Honest
        : (count - index) switch
        {
            1 => DemoRole.Lying,
            2 => DemoRole.Slow,
            _ => DemoRole.Honest,
        };

    private sealed record GeneratedChain(ChainSpec Spec, BlockId Tip, long SszBytes);
}
