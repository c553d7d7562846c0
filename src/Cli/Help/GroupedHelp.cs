using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Help;

/// <summary>Extends the default help with examples, and groups long lists of commands and settings.</summary>
internal sealed class GroupedHelp(SynchronousCommandLineAction usual) : SynchronousCommandLineAction
{
    private const int WidthMax = 140;

    private static readonly (string Title, string[] Names)[] CommandGroups =
    [
        ("Get started", ["demo", "init", "up"]),
        ("Stream blocks to programs", ["stream", "streams", "token"]),
        ("Run a cluster", ["silo", "gateway", "migrate", "key"]),
        ("Download and serve blocks", ["sync", "ranges", "anchors", "peers", "blocks", "serve"]),
        ("Keep nodes at the tip", ["nodes", "sidecar"]),
        ("Monitor", ["status", "doctor", "incidents", "alerts", "health"]),
        ("Configure and maintain", ["config", "chains", "backup", "restore", "upgrade-check"]),
        ("Export, import and state sync", ["export", "import", "state"]),
        ("Help", ["help", "version", "completion"]),
    ];

    /// <summary>Setting groups, by the first segment of the path.</summary>
    private static readonly (string Title, string[] Names)[] SettingGroups =
    [
        ("Storage and memory", ["dataDir", "allowNetworkDisk", "postgres", "postgresMigrate", "memoryBudgetMib"]),
        ("HTTP", ["http"]),
        ("Cluster", ["cluster", "health"]),
        ("Peers and endpoints", ["p2p", "eth", "fetch"]),
        ("Nodes", ["observe", "pair"]),
        ("Logs, alerts and metrics", ["log", "alerts", "otlp"]),
    ];

    /// <summary>Options that a command inherits but cannot use: only a running service downloads into PostgreSQL.</summary>
    private static readonly (string Command, string Option)[] UnusedInheritedOptions =
        [("opsync blocks fill", "--postgres"), ("opsync state fetch", "--postgres")];

    /// <summary>Replaces the default help action.</summary>
    public static void AddTo(RootCommand root)
    {
        HelpOption help = root.Options.OfType<HelpOption>().Single();
        help.Action = new GroupedHelp((SynchronousCommandLineAction)help.Action!);
    }

    /// <summary>Shows help even if required arguments are missing.</summary>
    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        List<(string Title, List<(string Name, string Text)> Rows)> groups = [.. Take(parseResult.CommandResult.Command)];
        parseResult.CommandResult.Command.Hidden = false;   // show help for a hidden command when it is requested by name
        string name = ParseErrorMessages.NameOf(parseResult.CommandResult);
        if (parseResult.CommandResult.Parent is CommandResult parent)
        {
            foreach (Option option in parent.Command.Options.Where(o => UnusedInheritedOptions.Contains((name, o.Name))))
                option.Hidden = true;
        }

        int exitCode = InvokeUsual(parseResult);
        foreach ((string title, List<(string Name, string Text)> rows) in groups)
            Print(parseResult.InvocationConfiguration.Output, title, rows, Math.Min(Terminal.Width ?? WidthMax, WidthMax));
        if (Examples.Of(name.Replace("opsync ", "", StringComparison.Ordinal)) is { Count: > 0 } examples)
        {
            parseResult.InvocationConfiguration.Output.WriteLine("Examples:");
            int width = Math.Min(Terminal.Width ?? WidthMax, WidthMax) - 8;
            foreach (string example in examples)
            {
                string lines = string.Join(" \\\n      ", Terminal.Wrap(example, width));
                parseResult.InvocationConfiguration.Output.WriteLine($"  {lines}");
            }
        }

        return exitCode;
    }

    /// <summary>Invokes the default help. It sees no commands because they are grouped, so the usage line is corrected.</summary>
    private int InvokeUsual(ParseResult parsed)
    {
        if (parsed.CommandResult.Command is not RootCommand) return usual.Invoke(parsed);
        TextWriter output = parsed.InvocationConfiguration.Output;
        using StringWriter text = new();
        parsed.InvocationConfiguration.Output = text;
        int exitCode = usual.Invoke(parsed);
        parsed.InvocationConfiguration.Output = output;
        output.Write(text.ToString().Replace(" [options]", " COMMAND [options]", StringComparison.Ordinal));
        return exitCode;
    }

    /// <summary>Returns the grouped commands and options, and hides them from the default help.</summary>
    private static IEnumerable<(string, List<(string, string)>)> Take(Command command)
    {
        foreach ((string title, string[] names) in command is RootCommand ? CommandGroups : [])
        {
            List<(string, string)> rows = [];
            foreach (Command one in names.Select(n => command.Subcommands.Single(c => c.Name == n)))
            {
                one.Hidden = true;
                rows.Add((one.Name, one.Description ?? ""));
            }

            yield return (title, rows);
        }

        if (!UpOptions.BelongTo(command)) yield break;   // other commands share only a few flag names and are not grouped
        ILookup<string?, Option> settings = command.Options.Where(static o => !o.Hidden).ToLookup(SectionOf);
        foreach ((string title, string[] names) in SettingGroups)
        {
            List<(string, string)> rows = [];
            foreach (Option one in names.SelectMany(n => settings[n]))
            {
                one.Hidden = true;
                rows.Add((one.HelpName is { } value ? $"{one.Name} <{value}>" : one.Name, one.Description ?? ""));
            }

            if (rows.Count > 0) yield return (title, rows);
        }
    }

    private static void Print(TextWriter output, string title, List<(string Name, string Text)> rows, int width)
    {
        const int margin = 2;
        int names = rows.Max(static r => r.Name.Length) + margin;
        output.WriteLine($"{title}:");
        foreach ((string name, string text) in rows)
        {
            string start = name;
            foreach (string line in Terminal.Wrap(text, Math.Max(20, width - names - margin - 1)))
            {
                output.WriteLine($"{"",margin}{start.PadRight(names)}{line}".TrimEnd());
                start = "";
            }
        }

        output.WriteLine();
    }

    /// <summary>Returns the first segment of the path of a flag's setting; null if the flag is not a setting.</summary>
    private static string? SectionOf(Option option) =>
        SettingTable.All.FirstOrDefault(s => !s.IsIndexed && s.Flag == option.Name)?.Path.Split('.')[0];
}
