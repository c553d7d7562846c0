using System.CommandLine;
using System.Text.Json;
using OpSync.Cli.Commands;
using OpSync.Cli.Configuration;
using OpSync.Cli.Output;

namespace OpSync.Cli;

public static class Program
{
    internal static RootCommand CreateRoot()
    {
        RootCommand root = new("OpSync keeps all your OP Stack nodes at the tip: it fetches each block once, proves it, and hands it to each node.")
        {
            RoleCommand.Create(Role.Up),
            RoleCommand.Create(Role.Silo),
            RoleCommand.Create(Role.Gateway),
            InitCommand.Create(),
            DoctorCommand.Create(),
            DemoCommand.Create(),
            SyncCommand.Create(),
            ServeCommand.Create(),
            StatusCommand.Create(),
            IncidentsCommand.Create(),
            AlertsCommand.Create(),
            HealthCommand.Create(),
            RangesCommand.Create(),
            PeersCommand.Create(),
            NodesCommand.Create(),
            BlocksCommand.Create(),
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
        using StopSignals heard = signals;
        NativeLibraries.Provide();
        HttpClient.DefaultProxy = new OutsideProxy(HttpClient.DefaultProxy);
        ParseResult parsed = CreateRoot().Parse(Spelling.JoinAnchors(args));
        if (parsed.Errors.Count > 0)
        {
            foreach (string mistake in Mistakes.Of(parsed)) Window.Say(mistake);
            return ExitCode.Usage;
        }

        try
        {
            InvocationConfiguration own = new() { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null };
            return await await Task.WhenAny(parsed.InvokeAsync(own, signals.Told), signals.Ended);
        }
        catch (OperationCanceledException)
        {
            // By a signal, before the command had anything to show.
            return await EndAsync("incomplete", "Interrupted before it began; the same command goes on.", ExitCode.Incomplete);
        }
        catch (Exception e)
        {
            if (ExitCode.IsFault(e)) await Console.Error.WriteLineAsync(e.ToString());
            int code = ExitCode.Of(e);
            string result = code switch { ExitCode.Usage => "usage", ExitCode.Incomplete => "incomplete", _ => "failed" };
            return await EndAsync(result, e.Message, code, isTold: ExitCode.IsFault(e));
        }

        async Task<int> EndAsync(string result, string reason, int exitCode, bool isTold = false)
        {
            if (!isTold) Window.Say(reason);
            if (args.Contains("--json")) await Console.Out.WriteLineAsync(JsonSerializer.Serialize(new ErrorJson { Result = result, Reason = reason }, CliJson.Default.ErrorJson));
            return exitCode;
        }
    }
}
