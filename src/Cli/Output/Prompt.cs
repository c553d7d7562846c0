using OpSync.Hosting;

namespace OpSync.Cli.Output;

/// <summary>Asks whoever sits at a terminal before something of theirs is lost. A script is not asked: what it says is
/// done.</summary>
internal static class Prompt
{
    /// <summary>True if somebody sits at a terminal.</summary>
    public static bool CanAsk => !Console.IsInputRedirected && Screen is not null;

    /// <summary>Where a question is seen, also by somebody who keeps one of the two in a file.</summary>
    private static TextWriter? Screen =>
        !Console.IsErrorRedirected ? Console.Error : !Console.IsOutputRedirected ? Console.Out : null;

    /// <summary>True if the answer is yes, or if a script runs.</summary>
    /// <exception cref="UsageException">Somebody is there and would not see the question.</exception>
    public static async Task<bool> IsConfirmedAsync(string question, CancellationToken cancellationToken)
    {
        if (Console.IsInputRedirected) return true;
        if (Screen is null) throw new UsageException($"'{question}' cannot be asked here: give --force.");
        return IsYes(await AskAsync($"{question} [y/N]", cancellationToken));
    }

    /// <summary>Asks, and gives the answer without the spaces around it; null if the input has ended.</summary>
    public static async Task<string?> AskAsync(string question, CancellationToken cancellationToken)
    {
        await Screen!.WriteAsync($"{question} ");
        return (await Task.Run(Console.ReadLine, cancellationToken).WaitAsync(cancellationToken))?.Trim();
    }

    /// <summary>Whether an answer is a yes; anything that is none keeps what is there.</summary>
    public static bool IsYes(string? answer) => answer?.Trim().ToLowerInvariant() is "y" or "yes";
}
