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

/// <c>opsync demo</c>: runs a complete sync on one machine, with peers in separate processes.
internal static class DemoCommand
{
    /// <summary>Maximum number of blocks that the downstream peer fetches from the synced store.</summary>
    private const int NextPeerBlocksMax = 200;

    public static Command Create()
    {
        Option<int> blocks =
            new("--blocks") { Description = "Blocks to make, serve and fill", HelpName = "N", DefaultValueFactory = _ => 2_000 };
        Option<int> peers = new("--peers")
        {
            Description = "Serving peers, each a process: from three on, one is slow and one lies",
            HelpName = "N",
            DefaultValueFactory = _ => 4
        };
        Option<SampleProfile> profile = new("--profile")
        {
            Description = "Block size: default 30 kB, small 1 kB, large 60 kB, huge 1 MB",
            DefaultValueFactory = _ => SampleProfile.Default,
        };
        Option<bool> json = CommonOptions.Json();
        Option<string?> dataDir = new("--data-dir")
        {
            Description = "Keep everything here; without it a temporary directory is used and deleted",
            HelpName = "DIR"
        };
        Option<int> spanBlocks = new("--span-blocks")
        {
            Description = "Consecutive blocks asked for in one request; 1 asks for each by itself",
            HelpName = "N",
            DefaultValueFactory = _ => new PeerLinkOptions().SpanBlocksMax
        };
        Option<bool> verbose = new("--verbose") { Description = "Log to stderr" };
        Option<bool> tour = new(
            "--tour")
        { Description = "Show instead what the service does by itself, one act after the other" };
        Command command = new(
            "demo", "Make a chain, serve it from several processes, fill it, verify it, serve it on.") { tour, blocks, peers,
            profile, spanBlocks, json, dataDir, verbose };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            int count = parsed.GetValue(blocks), peerCount = parsed.GetValue(peers);
            if (count is < 1 or > 10_000_000) throw new UsageException($"--blocks {count} must be between 1 and 10000000.");
            if (peerCount is < 1 or > 64) throw new UsageException($"--peers {peerCount} must be between 1 and 64.");
            if (parsed.GetValue(spanBlocks) is < 1 or > 1_024)
                throw new UsageException($"--span-blocks {parsed.GetValue(spanBlocks)} must be between 1 and 1024.");
            PeerLinkOptions links = new() { SpanBlocksMax = parsed.GetValue(spanBlocks) };
            string? kept = parsed.GetValue(dataDir);
            if (kept is not null && Directory.Exists(kept) && Directory.EnumerateFileSystemEntries(kept).Any())
            {
                throw new UsageException(
                    $"--data-dir '{kept}' is not empty: the demo makes a chain of its own and touches no other data.");
            }

            string directory = kept is not null
                ? Directory.CreateDirectory(kept).FullName
                : Directory.CreateTempSubdirectory("opsync-demo-").FullName;
            try
            {
                if (parsed.GetValue(tour))
                {
                    LogLevel level = parsed.GetValue(verbose) ? LogLevel.Information : LogLevel.Error;
                    bool isDone = await DemoTour.RunAsync(
                        directory, log => log.SetLevels(level).AddProvider(new StderrLoggerProvider(level)), cancellationToken);
                    if (isDone) PrintNextSteps("");
                    return isDone ? ExitCode.Done : ExitCode.Incomplete;
                }

                return await RunAsync(
                    directory, count, peerCount, parsed.GetValue(profile), links,
                    parsed.GetValue(json), parsed.GetValue(verbose), cancellationToken);
            }
            finally
            {
                if (kept is null) Directory.Delete(directory, recursive: true);
            }
        });
        return command;
    }

    private static async Task<int> RunAsync(
        string directory, int count, int peerCount, SampleProfile profile,
        PeerLinkOptions links, bool json, bool verbose, CancellationToken cancellationToken)
    {
        string rollup = Path.Combine(directory, "rollup.json"), source = Path.Combine(directory, "source");
        WriteMessage($"Making a chain of {count} blocks ({profile.ToString().ToLowerInvariant()} profile) ...");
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
            "Filling the range. The rates here are raised far above the polite defaults (4 blocks/s per peer), "
            + "since every peer is ours.");
        SyncPlan plan = new()
        {
            First = tip.Number - (ulong)count + 1,
            Last = tip.Number,
            Anchor = tip,
            Addresses = addresses,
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
        long nextBlocks = (long)(next?.Stored ?? 0), quarantined = next?.Quarantined ?? 0;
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
        if (json)
        {
            Console.Out.WriteLine(JsonSerializer.Serialize(result, CliJson.Default.DemoJson));
        }
        else
        {
            SyncPrinter.PrintSummary(sync);
            SyncPrinter.PrintPeers(sync.Peers, result.Roles);
            WriteMessage(problem is null
                ? $"Verified: {verified} stored blocks decoded, hashed and linked to the anchor."
                : $"Verification failed: {problem}");
            WriteMessage(string.Create(
                CultureInfo.InvariantCulture,
                $"Durable at {result.StoredMegabytesPerSecond} MB/s in {outcome.Commits} commits ({result.BlocksPerCommit} "
                    + $"blocks each); this disk takes {result.RawSyncedWriteMegabytesPerSecond} MB/s of raw synced writes."));
            WriteMessage(string.Create(
                CultureInfo.InvariantCulture,
                $"Served on as an op-node does, one block at a time: another process filled {nextBlocks} blocks from this store "
                    + $"in {nextSeconds:F1} s. {quarantined} of them waited in quarantine for the block above."));
            PrintNextSteps("'opsync demo --tour' shows what a service does by itself.");
        }

        return ok ? ExitCode.Done : outcome.ExitCode != ExitCode.Done ? outcome.ExitCode : ExitCode.Failed;
    }

    private static async Task<(BlockId Tip, long SszBytes)> MakeChainAsync(
        string rollup, string source, int count, SampleProfile profile, CancellationToken cancellationToken)
    {
        using DemoProcess maker = DemoProcess.Start(
            Path.GetDirectoryName(rollup)!, "demo-chain", "--rollup", rollup, "--data-dir", source,
            "--blocks", count.ToString(CultureInfo.InvariantCulture), "--profile", profile.ToString());
        (int exitCode, string output) = await maker.FinishAsync(cancellationToken);
        string[] words = output.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        if (exitCode != ExitCode.Done || words.Length != 2) throw new IOException("The demo's chain could not be made.");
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

    private static void PrintNextSteps(string also) => WriteMessage(
        "\nNext: 'opsync init http://YOUR-OP-NODE:9545' sets it up for your own nodes, and 'opsync up' runs it."
            + (also.Length > 0 ? " " + also : ""));

    private static void WriteMessage(string text) => Terminal.WriteError(text);
}
