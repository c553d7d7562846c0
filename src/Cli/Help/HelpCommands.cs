using System.CommandLine;
using OpSync.Hosting;

namespace OpSync.Cli.Help;

/// <c>opsync help</c> and <c>opsync version</c>: command forms of --help and --version.
internal static class HelpCommands
{
    public static Command Help(Func<RootCommand> createRoot)
    {
        Argument<string[]> words =
            new("command")
            {
                Description = "Command to show help for; omit to list all commands",
                Arity = ArgumentArity.ZeroOrMore
            };
        Command command = new("help", "Show help for a command.") { words };
        command.SetAction((parsed, cancellationToken) =>
            RunAsync(createRoot(), [.. parsed.GetValue(words) ?? [], "--help"], cancellationToken));
        return command;
    }

    public static Command Version(Func<RootCommand> createRoot)
    {
        Command command = new("version", "Show the version.");
        command.SetAction((_, cancellationToken) => RunAsync(createRoot(), ["--version"], cancellationToken));
        return command;
    }

    private static Task<int> RunAsync(RootCommand root, string[] arguments, CancellationToken cancellationToken)
    {
        ParseResult parsed = root.Parse(arguments);
        return parsed.UnmatchedTokens.Count == 0
            ? parsed.InvokeAsync(cancellationToken: cancellationToken)
            : throw new UsageException(string.Join('\n', ParseErrorMessages.Format(parsed)));
    }
}
