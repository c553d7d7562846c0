using System.CommandLine;

namespace OpSync.Cli.Help;

/// <summary>Released spellings of renamed commands and flags. They keep working, but help shows only the current names.</summary>
internal static class LegacyNames
{
    private static readonly string[] All =
        ["turn", "try", "--at-once", "--least-at-tip", "--settle", "--patience", "--anew", "--why"];

    /// <summary>Removes the legacy aliases of a command's options and subcommands before its help is printed.</summary>
    public static void Hide(Command command)
    {
        foreach (ICollection<string> aliases in command.Options.Select(static o => o.Aliases)
            .Concat(command.Subcommands.Select(static c => c.Aliases)))
        {
            foreach (string name in aliases.Intersect(All).ToArray()) aliases.Remove(name);
        }
    }
}
