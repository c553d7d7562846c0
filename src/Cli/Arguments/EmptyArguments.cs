using System.CommandLine;
using System.CommandLine.Parsing;
using OpSync.Hosting;

namespace OpSync.Cli.Arguments;

/// <summary>Rejects an empty name or path before any command runs. It usually comes from an unset shell variable.</summary>
/// <remarks>Other options validate their own values. An empty <c>--rpc</c>, for example, restores the default.</remarks>
internal static class EmptyArguments
{
    /// <exception cref="UsageException">An argument, a path or a chain is empty.</exception>
    public static void Check(ParseResult parsed)
    {
        if (parsed.Action != parsed.CommandResult.Command.Action) return;   // help or completion
        for (CommandResult? command = parsed.CommandResult; command is not null; command = command.Parent as CommandResult)
        {
            foreach (SymbolResult given in command.Children.Where(static c => c.Tokens.Any(static t => t.Value.Length == 0)))
            {
                if (FindError(given, parsed) is { } error) throw new UsageException(error);
            }
        }
    }

    private static string? FindError(SymbolResult empty, ParseResult parsed) => empty switch
    {
        OptionResult { Option: var option } when !ClearsSetting(option, parsed) && Describe(option.HelpName) is { } expected =>
            $"The value of {option.Name} is empty. Expected {expected}.",
        ArgumentResult { Argument: var argument } when Describe(argument.Name) is not null || !IsScript(empty, parsed) =>
            $"The argument <{argument.Name}> is empty. Expected {Describe(argument.Name) ?? "a value"}.",
        _ => null,
    };

    private static string? Describe(string? placeholder) => placeholder switch
    {
        "FILE" => "the path of a file",
        "DIR" => "the path of a directory",
        "CHAIN" => "the name or ID of a chain",
        _ => null,
    };

    /// <summary>An empty flag of a service removes the value that the file or the environment gives its setting.</summary>
    private static bool ClearsSetting(Option option, ParseResult parsed) =>
        UpOptions.BelongTo(parsed.CommandResult.Command) && option.Name is not ("--config" or "--data-dir");

    /// <summary>The words after <c>--</c> are a script, whose own arguments may be empty.</summary>
    private static bool IsScript(SymbolResult empty, ParseResult parsed) =>
        !empty.Tokens.Any(token => token.Value.Length == 0
            && parsed.Tokens.TakeWhile(static t => t.Type != TokenType.DoubleDash).Any(t => ReferenceEquals(t, token)));
}
