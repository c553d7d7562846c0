using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using OpSync.Cli.Output;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Help;

/// <summary>Extends the default help with examples, and groups long lists of commands and settings.</summary>
internal sealed class GroupedHelp(SynchronousCommandLineAction usual) : SynchronousCommandLineAction
{
    private const int WidthMax = 140;

    private static readonly (string Title, string[] Names)[] CommandGroups =
    [
        ("Get started", ["demo", "init", "up", "status", "doctor"]),
        ("Operate the fleet", ["nodes", "incidents", "alerts", "health", "peers", "sidecar"]),
        ("Configure and maintain", ["config", "token", "key", "chains", "backup", "restore", "upgrade-check"]),
        ("Backfill and inspect blocks", ["stream", "streams", "sync", "ranges", "blocks", "serve"]),
        ("Help", ["help", "version", "completion"]),
        ("Advanced: state sync, export and import", ["state", "export", "import"]),
        ("Advanced: PostgreSQL cluster", ["silo", "gateway", "migrate"]),
    ];

    /// <summary>Setting groups, by the first segment of the path. Top-level settings come first.</summary>
    private static readonly (string Title, string[] Names)[] SettingGroups =
    [
        ("Chains and storage", [""]),
        ("Peers", ["p2p", "fetch"]),
        ("HTTP", ["http"]),
        ("Cluster", ["cluster", "health"]),
        ("Logs and metrics", ["log", "alerts", "pair", "otlp"]),
    ];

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
        int exitCode = InvokeUsual(parseResult);
        foreach ((string title, List<(string Name, string Text)> rows) in groups)
            Print(parseResult.InvocationConfiguration.Output, title, rows, Math.Min(Terminal.Width ?? WidthMax, WidthMax));
        string name = ParseErrorMessages.NameOf(parseResult.CommandResult);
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

        ILookup<string, Option> settings = command.Options.ToLookup(SectionOf);
        if (!settings.Contains("cluster")) yield break;   // other commands share only a few flag names and are not grouped
        foreach ((string title, string[] names) in SettingGroups)
        {
            List<(string, string)> rows = [];
            foreach (Option one in names.SelectMany(n => settings[n]))
            {
                one.Hidden = true;
                rows.Add((one.HelpName is { } value ? $"{one.Name} <{value}>" : one.Name, one.Description ?? ""));
            }

            yield return (title, rows);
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

    /// <summary>Returns the section of a flag's setting: empty at the top level, and "-" if the flag is not a setting.</summary>
    private static string SectionOf(Option option)
    {
        if (SettingTable.All.FirstOrDefault(s => !s.IsIndexed && s.Flag == option.Name) is not { } setting) return "-";
        return setting.Path.Split('.') is [var section, _, ..] ? section : "";
    }
}
