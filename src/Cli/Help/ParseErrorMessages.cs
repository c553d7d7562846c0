using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Hosting.Configuration;

namespace OpSync.Cli.Help;

/// <summary>Formats command-line parse errors, with spelling suggestions.</summary>
internal static class ParseErrorMessages
{
    /// <summary>Returns one line per error, followed by a pointer to the help.</summary>
    public static IEnumerable<string> Format(ParseResult parsed)
    {
        Command command = parsed.CommandResult.Command;
        string name = NameOf(parsed.CommandResult);
        string? unknown = parsed.UnmatchedTokens.FirstOrDefault();
        bool isOption = unknown?.StartsWith('-') == true;
        IEnumerable<string> known = isOption
            ? OptionsOf(parsed.CommandResult)
            : command.Subcommands.Where(static c => !c.Hidden).SelectMany(static c => c.Aliases.Prepend(c.Name));
        string hint = unknown is null ? "" : NameSuggester.Hint(unknown, known);
        if (unknown is not null && (hint.Length > 0 || command.Subcommands.Count > 0))
        {
            // Other errors, such as a missing command, are consequences of this one.
            yield return $"Unknown {(isOption ? "option" : "command")} '{unknown}' for '{name}'.{hint}";
        }
        else
        {
            foreach (ParseError error in parsed.Errors) yield return error.Message;
        }

        yield return $"See '{name} --help'.";
    }

    /// <summary>Returns the full name of a command, including its parent commands.</summary>
    public static string NameOf(CommandResult result) =>
        result.Parent is CommandResult parent ? $"{NameOf(parent)} {result.Command.Name}" : "opsync";

    private static IEnumerable<string> OptionsOf(CommandResult result)
    {
        IEnumerable<string> own = result.Command.Options.Where(static o => !o.Hidden).Select(static o => o.Name);
        for (SymbolResult? above = result.Parent; above is CommandResult parent; above = parent.Parent)
            own = own.Concat(parent.Command.Options.Where(static o => o.Recursive).Select(static o => o.Name));
        return own;
    }
}
