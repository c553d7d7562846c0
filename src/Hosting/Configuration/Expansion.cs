using System.Text.RegularExpressions;

namespace OpSync.Hosting.Configuration;

/// <summary>Expands <c>${NAME}</c> and <c>~</c> in setting values. <c>$${NAME}</c> stands for the literal text.</summary>
internal static partial class Expansion
{
    /// <summary>Replaces references to environment variables. A reference to an unset variable stays as it is.</summary>
    /// <param name="onVariable">Called with the name of each referenced variable, and whether it is set.</param>
    public static string Text(string text, Action<string, bool>? onVariable = null) => Reference().Replace(text, match =>
    {
        if (match.Groups["escape"].Length > 0) return match.Value[1..];
        string name = match.Groups["name"].Value;
        string? value = Variables.Get(name);
        onVariable?.Invoke(name, value is not null);
        return value ?? match.Value;
    });

    /// <summary>
    /// Resolves a path from a configuration file. If the literal path exists, it is used, because previous versions expanded
    /// nothing and may have stored data there.
    /// </summary>
    /// <param name="directory">The directory of the configuration file.</param>
    public static string FullPath(string text, string directory, Action<string, bool>? onVariable = null)
    {
        string literal = Path.GetFullPath(text, directory);

        // Do not access an ordinary path, because its disk may hang.
        if (!(text.StartsWith('~') || Reference().IsMatch(text)) || Path.Exists(literal)) return literal;
        string expanded = Text(text, onVariable);
        return expanded.Length == 0 ? "" : Path.GetFullPath(Home(expanded), directory);
    }

    /// <summary>Replaces a leading <c>~</c> with the home directory, unless the literal path exists.</summary>
    public static string Home(string path) =>
        path is ['~'] or ['~', '/', ..] && !Path.Exists(path)
        && Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify)
            is { Length: > 0 } home ? home + path[1..] : path;

    /// <summary>True for the shell's <c>${NAME:-default}</c> and a leading <c>$NAME</c>, which are not expanded.</summary>
    public static bool HasShellSyntax(string text) => ShellSyntax().IsMatch(text);

    [GeneratedRegex(@"\$\{\w+:?[-?=+].*\}|^\$[A-Z_][A-Z0-9_]*(/|$)")]
    private static partial Regex ShellSyntax();

    [GeneratedRegex(@"(?<escape>\$?)\$\{(?<name>[A-Za-z_][A-Za-z0-9_]*)\}")]
    private static partial Regex Reference();
}
