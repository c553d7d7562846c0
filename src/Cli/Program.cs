using System.CommandLine;
using System.Text.Json;
using OpSync.Cli.Arguments;
using OpSync.Cli.Backup;
using OpSync.Cli.Blocks;
using OpSync.Cli.Chains;
using OpSync.Cli.Config;
using OpSync.Cli.Demo;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Help;
using OpSync.Cli.Init;
using OpSync.Cli.Monitoring;
using OpSync.Cli.Nodes;
using OpSync.Cli.Output;
using OpSync.Cli.Peers;
using OpSync.Cli.Server;
using OpSync.Cli.Sidecar;
using OpSync.Cli.States;
using OpSync.Cli.Status;
using OpSync.Cli.Streaming;
using OpSync.Cli.Sync;
using OpSync.Codec.Primitives;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli;

public static class Program
{
    internal static RootCommand CreateRoot()
    {
        RootCommand root = new(
            "OpSync is a cluster that gives all your nodes and programs the verified blocks of your OP Stack chains. It "
            + "downloads each block once, streams it to programs, and keeps execution clients at the chain tip.")
        {
            RoleCommand.Create(Role.Up),
            RoleCommand.Create(Role.Silo),
            RoleCommand.Create(Role.Gateway),
            SidecarCommand.Create(),
            InitCommand.Create(),
            DoctorCommand.Create(),
            DemoCommand.Create(),
            StreamCommand.Create(),
            StreamsCommand.Create(),
            SyncCommand.Create(),
            ServeCommand.Create(),
            StatusCommand.Create(),
            IncidentsCommand.Create(),
            AlertsCommand.Create(),
            HealthCommand.Create(),
            RangesCommand.Create(),
            AnchorsCommand.Create(),
            PeersCommand.Create(),
            NodesCommand.Create(),
            BlocksCommand.Create(),
            ChainsCommand.Create(),
            ExportCommand.Create(),
            ImportCommand.Create(),
            StateCommand.Create(),
            KeyCommand.Create(),
            TokenCommand.Create(),
            ConfigCommand.Create(),
            MigrateCommand.Create(),
            UpgradeCheckCommand.Create(),
            BackupCommands.Backup(),
            BackupCommands.Restore(),
            CompletionCommand.Create(),
            HelpCommands.Help(CreateRoot),
            HelpCommands.Version(CreateRoot),
            DemoParts.Peer(),
            DemoParts.Chain(),
            DemoParts.Sequencer(),
        };
        GroupedHelp.AddTo(root);
        return root;
    }

    /// <returns>0 done, 1 failed or anchor mismatch, 2 usage, 3 incomplete at the deadline.</returns>
    public static Task<int> Main(string[] args) => RunAsync(args, new StopSignals());

    private static async Task<int> RunAsync(string[] args, StopSignals signals)
    {
        using StopSignals ownedSignals = signals;
        using FileOwnership ownership = FileOwnership.Begin();
        NativeLibraries.Provide();
        HttpClient.DefaultProxy = new InternetOnlyProxy(HttpClient.DefaultProxy);
        try
        {
            return await InvokeAsync(args, signals);
        }
        catch (OperationCanceledException)
        {
            // Interrupted by a signal before the command had a result.
            return await EndAsync("incomplete", "Interrupted. Run the same command again to resume.", ExitCode.Incomplete);
        }
        catch (Exception e)
        {
            if (ExitCode.IsFault(e)) await Console.Error.WriteLineAsync(Redactor.Redact(e.ToString()));
            int code = ExitCode.Of(e);
            string result = code switch { ExitCode.Usage => "usage", ExitCode.Incomplete => "incomplete", _ => "failed" };
            return await EndAsync(result, Redactor.Redact(e.Message), code, isReported: ExitCode.IsFault(e));
        }

        async Task<int> EndAsync(string result, string reason, int exitCode, bool isReported = false)
        {
            if (!isReported) Terminal.WriteError(reason);
            if (args.Contains("--json"))
            {
                await Console.Out.WriteLineAsync(
                    JsonSerializer.Serialize(new ErrorJson { Result = result, Reason = reason }, CliJson.Default.ErrorJson));
            }

            return exitCode;
        }
    }

    private static async Task<int> InvokeAsync(string[] args, StopSignals signals)
    {
        ParseResult parsed = CreateRoot().Parse(BlockArgumentParser.JoinAnchors(args));
        if (parsed is { Errors.Count: > 0, UnmatchedTokens.Count: 0, CommandResult.Command.Action: null })
        {
            // The subcommand is missing, and the help lists the choices.
            InvocationConfiguration toStderr = new() { Output = Console.Error };
            await CreateRoot().Parse([.. args, "--help"]).InvokeAsync(toStderr, signals.StopRequested);
            return ExitCode.Usage;
        }

        if (parsed.Errors.Count > 0)
        {
            foreach (string error in ParseErrorMessages.Format(parsed)) Terminal.WriteError(error);
            return ExitCode.Usage;
        }

        EmptyArguments.Check(parsed);
        InvocationConfiguration own = new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
        return await await Task.WhenAny(parsed.InvokeAsync(own, signals.StopRequested), signals.Ended);
    }
}
