namespace OpSync.Hosting.Configuration;

/// <summary>Reads environment variables, removing stray quotes and line endings.</summary>
internal static class Variables
{
    public static string? Get(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? WithoutQuotes(text) : null;

    /// <summary>
    /// Removes surrounding quotes and a trailing line ending. A shell does this, but <c>docker run --env-file</c> passes both to
    /// the program.
    /// </summary>
    public static string WithoutQuotes(string text)
    {
        string value = text.TrimEnd('\r', '\n');
        return value is [('"' or '\'') and var first, .. var inner, var last] && first == last && !inner.Contains(first)
            ? inner : value;
    }
}
