using System.CommandLine;
using Microsoft.Extensions.Logging;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Demo;
using OpSync.Demo.Samples;
using OpSync.Hosting;
using OpSync.Silo.Fetching;

namespace OpSync.Cli.Demo;

/// <summary><c>opsync demo</c>: runs <see cref="SyncDemo"/>, then <see cref="FleetDemo"/>.</summary>
internal static class DemoCommand
{
    /// <summary>Suggests observe mode, in which OpSync cannot change a new user's nodes.</summary>
    internal const string NextSteps =
        "Next: 'opsync init --observe http://YOUR-OP-NODE:9545' configures OpSync for your nodes, and 'opsync up' starts it.";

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
        Command command = new("demo", "Sync a sample chain, keep three stub replicas at the tip, and stream logs.")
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

                SyncDemo sync = new(directory, count, parsed.GetValue(profile))
                {
                    PeerCount = peerCount,
                    Links = new PeerLinkOptions { SpanBlocksMax = parsed.GetValue(spanBlocks) },
                    PrintsJson = parsed.GetValue(json),
                    IsVerbose = parsed.GetValue(verbose),
                };
                int exitCode = await sync.RunAsync(cancellationToken);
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

    private static void PrintNextSteps(string also) => Terminal.WriteError($"\n{NextSteps} {also}".TrimEnd());
}
