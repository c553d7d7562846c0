using System.CommandLine;
using OpSync.Cli.Output;

namespace OpSync.Cli.Arguments;

/// <summary>Names options that a command accepts, but that have no effect in its current mode.</summary>
internal static class UnusedOptions
{
    /// <param name="mode">Completes the phrase "Not used", for example "with --gateway".</param>
    public static void Report(ParseResult parsed, string mode, params IEnumerable<Option> options)
    {
        string[] given = [.. options.Where(o => parsed.GetResult(o) is { Implicit: false }).Select(static o => o.Name)];
        if (given.Length > 0) Terminal.WriteError($"Not used {mode}: {string.Join(", ", given)}.");
    }
}
