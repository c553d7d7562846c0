using OpSync.Hosting;

namespace OpSync.Cli.Output;

/// <summary>Asks interactive users for confirmation before destructive actions. Scripts are not prompted.</summary>
internal static class Prompt
{
    /// <summary>True if the session is interactive.</summary>
    public static bool CanAsk => !Console.IsInputRedirected && Screen is not null;

    /// <summary>The stream for prompts: stderr, or stdout if stderr is redirected.</summary>
    private static TextWriter? Screen
    {
        get
        {
            if (!Console.IsErrorRedirected) return Console.Error;
            return Console.IsOutputRedirected ? null : Console.Out;
        }
    }

    /// <summary>Returns true if the user confirms or stdin is redirected.</summary>
    /// <exception cref="UsageException">Input is interactive, but both output streams are redirected.</exception>
    public static async Task<bool> IsConfirmedAsync(string question, CancellationToken cancellationToken)
    {
        if (Console.IsInputRedirected) return true;
        if (Screen is null) throw new UsageException($"Cannot prompt '{question}' without a terminal. Specify --force.");
        return IsYes(await AskAsync($"{question} [y/N]", cancellationToken));
    }

    /// <summary>Prompts and returns the trimmed answer, or null at the end of input.</summary>
    public static async Task<string?> AskAsync(string question, CancellationToken cancellationToken)
    {
        await Screen!.WriteAsync($"{question} ", CancellationToken.None);
        return (await Task.Run(Console.ReadLine, cancellationToken).WaitAsync(cancellationToken))?.Trim();
    }

    /// <summary>True if the answer is yes. Any other answer declines.</summary>
    public static bool IsYes(string? answer) => answer?.Trim().ToLowerInvariant() is "y" or "yes";
}
