using System.CommandLine;

namespace OpSync.Cli.Arguments;

/// <summary>Options that take a value.</summary>
internal static class Flag
{
    /// <param name="value">Placeholder for the value in the help text.</param>
    public static Option<T> Of<T>(string name, string value, string description, params string[] aliases) =>
        new(name, aliases) { Description = description, HelpName = value };
}
