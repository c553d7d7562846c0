using System.CommandLine;
using System.CommandLine.Completions;
using System.CommandLine.Help;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using OpSync.Cli;
using OpSync.Cli.Arguments;
using OpSync.Cli.Output;
using OpSync.Hosting.Configuration;

namespace OpSync.EndToEnd.Released;

/// <summary>Lists the command line's public surface, derived from the parser and the help texts.</summary>
internal static partial class CommandSurface
{
    /// <summary>Returns commands with their arguments, flags and allowed flag values.</summary>
    /// <remarks>
    /// Hidden ones are not recorded, because they carry no compatibility guarantee. A flag that the last release showed may now
    /// be hidden, but must still be accepted.
    /// </remarks>
    public static IEnumerable<string> Commands() => Of(Program.CreateRoot(), "opsync", []);

    /// <summary>Keys of <c>opsync.json</c>.</summary>
    public static IEnumerable<string> Settings() => SettingTable.All.Select(s => s.Path);

    /// <summary>Returns the environment variables: one per setting, plus those mentioned in the help.</summary>
    public static IEnumerable<string> Variables() =>
        SettingTable.All.Select(s => s.Variable).Append(AmbientConfig.ConfigVariable)
            .Concat(Descriptions(Program.CreateRoot()).SelectMany(d => Variable().Matches(d)).Select(m => m.Value));

    public static IEnumerable<string> ExitCodes() =>
        typeof(ExitCode).GetFields(BindingFlags.Public | BindingFlags.Static).Select(f => $"{f.GetRawConstantValue()} {f.Name}");

    /// <summary>
    /// Returns the fields of the CLI's own <c>--json</c> output. Service responses belong to the gateway's surface.
    /// </summary>
    public static IEnumerable<string> JsonFields() =>
        typeof(CliJson).GetProperties().Where(p => p.PropertyType.IsAssignableTo(typeof(JsonTypeInfo)))
            .Select(p => (JsonTypeInfo)p.GetValue(CliJson.Default)!)
            .SelectMany(type => type.Properties.Select(member => $"{NameOf(type.Type)}.{member.Name}"));

    /// <summary>Returns the name under which a type is recorded. Type names are not printed, so they may change.</summary>
    private static string NameOf(Type type) =>
        type == typeof(StoredBlockJson) ? "BlockJson" : type == typeof(CheckJson) ? "TrialJson" : type.Name;

    private static IEnumerable<string> Of(Command command, string path, IEnumerable<Option> inherited)
    {
        yield return path;
        foreach (Argument argument in command.Arguments.Where(a => !a.Hidden)) yield return $"{path} {argument.Name}";
        foreach (Option option in command.Options.Concat(inherited).Where(o => !o.Hidden || !Surface.IsRecording))
        {
            foreach (string name in option.Aliases.Append(option.Name)) yield return $"{path} {name}";
            foreach (CompletionItem value in option.GetCompletions(CompletionContext.Empty)
                .Where(v => !bool.TryParse(v.Label, out _)))
                yield return $"{path} {option.Name} {value.Label}";
        }

        // every command has help
        Option[] handedDown = [.. command.Options.Concat(inherited).Where(o => o is { Recursive: true } and not HelpOption)];
        foreach (string entry in command.Subcommands.Where(c => !c.Hidden).SelectMany(
            c => c.Aliases.Append(c.Name).SelectMany(n => Of(c, $"{path} {n}", handedDown)))) yield return entry;
    }

    private static IEnumerable<string> Descriptions(Command command) =>
        command.Options.Select(o => o.Description ?? "").Concat(command.Subcommands.SelectMany(Descriptions));

    [GeneratedRegex("OPSYNC_[A-Z_]+")]
    private static partial Regex Variable();
}
