using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Arguments;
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

/// <summary><c>opsync demo</c>: syncs a range from peers in separate processes, then runs <see cref="FleetDemo"/>.</summary>
internal static class DemoCommand
{
    /// <summary>Suggests observe mode, in which OpSync cannot change a new user's nodes.</summary>
    internal const string NextSteps =
        "Next: 'opsync init --observe http://YOUR-OP-NODE:9545' configures OpSync for your nodes, and 'opsync up' starts it.";

    /// <summary>Maximum number of blocks that the downstream peer fetches from the synced store.</summary>
    private const int NextPeerBlocksMax = 200;

    public static Command Create()
    {
        Option<int> blocks =
            new("--blocks") { Description = "Number of blocks to sync", HelpName = "N", DefaultValueFactory = _ => 2_000 };
        Option<int> peers = new("--peers")
        {
            Description = "Number of peer processes; with 3 or more, one is slow and one is malicious",
            HelpName = "N",
            DefaultValueFactory = _ => 4
        };
        Option<SampleProfile> profile = new("--profile")
        {
            Description = "Block size: default 30 kB, small 1 kB, large 60 kB, huge 1 MB",
            DefaultValueFactory = _ => SampleProfile.Default,
        };
        Option<bool> json = CommonOptions.Json();
        json.Description = "Run only the range sync, and print its measurements as JSON";
        Option<string?> dataDir = new("--data-dir")
        {
            Description = "Keep the demo's data here; by default, a temporary directory is used and deleted",
            HelpName = "DIR"
        };
        Option<int> spanBlocks = new("--span-blocks")
        {
            Description = "Maximum number of consecutive blocks per request",
            HelpName = "N",
            DefaultValueFactory = _ => new PeerLinkOptions().SpanBlocksMax
        };
        Option<bool> verbose = new("--verbose") { Description = "Log to stderr" };
        Option<bool> tour = new("--tour") { Description = "Run a tour of backfill, RPC sync and state sync instead" };
        Option<bool> keepRunning = new("--keep-running")
        {
            Description = "Leave the service running until Ctrl+C, and print the URL of its dashboard",
        };
        Command command = new("demo", "Sync and verify a sample chain, then keep three stub replicas at the tip.")
        {
            keepRunning, tour, blocks, peers, profile, spanBlocks, json, dataDir, verbose,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            int count = parsed.GetValue(blocks);
            int peerCount = parsed.GetValue(peers);
            if (count is < 1 or > 10_000_000) throw new UsageException($"--blocks {count} must be between 1 and 10000000.");
            if (peerCount is < 1 or > 64) throw new UsageException($"--peers {peerCount} must be between 1 and 64.");
            if (parsed.GetValue(spanBlocks) is < 1 or > 1_024)
                throw new UsageException($"--span-blocks {parsed.GetValue(spanBlocks)} must be between 1 and 1024.");
            if (parsed.GetValue(keepRunning) && (parsed.GetValue(json) || parsed.GetValue(tour)))
                throw new UsageException("--keep-running cannot be combined with --json or --tour, which run no replicas.");
            PeerLinkOptions links = new() { SpanBlocksMax = parsed.GetValue(spanBlocks) };
            string? kept = parsed.GetValue(dataDir);
            string directory = CreateDirectory(kept);
            try
            {
                if (parsed.GetValue(tour))
                {
                    LogLevel level = parsed.GetValue(verbose) ? LogLevel.Information : LogLevel.Error;
                    bool isDone = await DemoTour.RunAsync(
                        directory, log => log.SetLevels(level, cancellationToken).AddProvider(new StderrLoggerProvider(level)),
                        cancellationToken);
                    if (isDone) PrintNextSteps("");
                    return isDone ? ExitCode.Done : ExitCode.Incomplete;
                }

                int exitCode = await RunAsync(
                    directory, count, peerCount, parsed.GetValue(profile), links,
                    parsed.GetValue(json), parsed.GetValue(verbose), cancellationToken);
                if (exitCode != ExitCode.Done || parsed.GetValue(json)) return exitCode;
                string hint = parsed.GetValue(keepRunning) ? "" : "To see the dashboard, run 'opsync demo --keep-running'.";
                return await FleetDemo.RunAsync(
                    Path.Combine(directory, "fleet"), parsed.GetValue(keepRunning), parsed.GetValue(verbose),
                    () => PrintNextSteps(hint), cancellationToken);
            }
            finally
            {
                if (kept is null) Directory.Delete(directory, recursive: true);
            }
        });
        return command;
    }

    /// <param name="kept">The directory from the command line, or null for a temporary one.</param>
    private static string CreateDirectory(string? kept)
    {
        AmbientConfig.RequireLocalDisk([kept ?? Path.GetTempPath()]);
        if (kept is null) return Directory.CreateTempSubdirectory("opsync-demo-").FullName;
        if (Directory.Exists(kept) && Directory.EnumerateFileSystemEntries(kept).Any())
        {
            throw new UsageException(
                $"--data-dir '{kept}' is not empty. The demo generates its own chain: specify a new or empty directory.");
        }

        return Directory.CreateDirectory(kept).FullName;
    }

    private static async Task<int> RunAsync(
        string directory, int count, int peerCount, SampleProfile profile,
        PeerLinkOptions links, bool json, bool verbose, CancellationToken cancellationToken)
    {
        string rollup = Path.Combine(directory, "rollup.json");
        string source = Path.Combine(directory, "source");
        if (!json) WriteMessage("Part 1: download a range of blocks from untrusted peers, and verify it.");
        WriteMessage($"Generating a chain of {count} blocks ({profile.ToString().ToLowerInvariant()} profile) ...");
        (BlockId tip, long sszBytes) = await MakeChainAsync(rollup, source, count, profile, cancellationToken);
        ChainSpec chain = ValueParser.Chain(null, rollup);

        DemoRole[] roles = [.. Enumerable.Range(0, peerCount).Select(i => RoleOf(i, peerCount))];
        WriteMessage(
            $"Starting {peerCount} serving peers: {string.Join(", ", roles.Select(r => r.ToString().ToLowerInvariant()))} ...");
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

            return await FillAsync(
                directory, chain, tip, count, sszBytes, profile, roles, addresses, links, json, verbose, cancellationToken);
        }
        finally
        {
            foreach (DemoProcess process in processes) process.Dispose();
        }
    }

    private static async Task<int> FillAsync(
        string directory, ChainSpec chain, BlockId tip, int count, long sszBytes, SampleProfile profile, DemoRole[] roles,
        List<NamedPeer> addresses, PeerLinkOptions links, bool json, bool verbose, CancellationToken cancellationToken)
    {
        WriteMessage(
            "Syncing the range. All peers are local, so the default rate limit (4 blocks/s per peer) is lifted.");
        SyncPlan plan = new()
        {
            First = tip.Number - (ulong)count + 1,
            Last = tip.Number,
            Anchor = tip,
            AnchorRank = TrustRank.Finalized,   // only a finalized block proves that a peer is malicious
            Addresses = addresses,

            // Otherwise, the honest peers may finish before the malicious one responds. Measurements do not wait for it.
            FirstPeer = !json && roles[^1] == DemoRole.Lying ? addresses[^1].Id : null,
            LogLevel = verbose ? LogLevel.Information : LogLevel.Error,
            Peers = new PeerPolicyOptions { Rate = 1e6, Burst = 1_000_000, LearnsRate = false, InFlightMax = 32 },
            Links = links,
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
        if (json) Console.Out.WriteLine(JsonSerializer.Serialize(result, CliJson.Default.DemoJson));
        else PrintResult(result, problem);
        if (outcome.ExitCode != ExitCode.Done) return outcome.ExitCode;
        return ok ? ExitCode.Done : ExitCode.Failed;
    }

    private static void PrintResult(DemoJson result, string? problem)
    {
        SyncPrinter.PrintSummary(result.Sync);
        SyncPrinter.PrintPeers(result.Sync.Peers, result.Roles);
        if (result.Sync.Peers.Any(static p => p.Rejected > 0))
            WriteMessage("The lying peer was caught: its forged blocks do not link to the finalized anchor.");
        WriteMessage(problem is null
            ? $"Verified: {result.Verified} stored blocks decoded, hashed and linked to the anchor."
            : $"Verification failed: {problem}");
        WriteMessage(string.Create(
            CultureInfo.InvariantCulture,
            $"Persisted at {result.StoredMegabytesPerSecond} MB/s in {result.Commits} commits ({result.BlocksPerCommit} "
                + $"blocks each). Raw synced writes on this disk: {result.RawSyncedWriteMegabytesPerSecond} MB/s."));
        WriteMessage(string.Create(
            CultureInfo.InvariantCulture,
            $"Served to another process over P2P: {result.NextPeerBlocks} blocks in {result.NextPeerSeconds:F1} s."));
    }

    private static async Task<(BlockId Tip, long SszBytes)> MakeChainAsync(
        string rollup, string source, int count, SampleProfile profile, CancellationToken cancellationToken)
    {
        using DemoProcess maker = DemoProcess.Start(
            Path.GetDirectoryName(rollup)!, "demo-chain", "--rollup", rollup, "--data-dir", source,
            "--blocks", count.ToString(CultureInfo.InvariantCulture), "--profile", profile.ToString());
        (int exitCode, string output) = await maker.FinishAsync(cancellationToken);
        string[] words = output.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        if (exitCode != ExitCode.Done || words.Length != 2)
            throw new CommandFailedException("Failed to generate the demo chain.");
        return (ValueParser.Block("tip", words[0]), long.Parse(words[1], CultureInfo.InvariantCulture));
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

    private static void PrintNextSteps(string also) => WriteMessage($"\n{NextSteps} {also}".TrimEnd());

    private static void WriteMessage(string text) => Terminal.WriteError(text);
}
