namespace OpSync.Hosting.Configuration;

/// <summary>Reads environment variables, removing stray quotes and line endings.</summary>
internal static class Variables
{
    public static string? Get(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? WithoutQuotes(text) : null;

    /// <summary>
    /// Removes surrounding quotes and trailing blank lines. A shell does this, but <c>docker run --env-file</c> and a Kubernetes
    /// Secret pass both to the program.
    /// </summary>
    public static string WithoutQuotes(string text)
    {
        int lineEnd = text.IndexOfAny(['\r', '\n'], text.AsSpan().TrimEnd().Length);
        string value = lineEnd < 0 ? text : text[..lineEnd];
        return value is [('"' or '\'') and var first, .. var inner, var last] && first == last && !inner.Contains(first)
            ? inner : value;
    }
}
