namespace OpSync.Hosting.Configuration;

/// <summary>Reads environment variables as they were meant.</summary>
internal static class Variables
{
    public static string? Get(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? WithoutQuotes(text) : null;

    /// <summary>Takes away the quotes around a value and a line end behind it. A shell does so;
    /// <c>docker run --env-file</c> gives both to the program.</summary>
    public static string WithoutQuotes(string text)
    {
        string value = text.TrimEnd('\r', '\n');
        return value is [('"' or '\'') and var first, .. var inner, var last] && first == last && !inner.Contains(first)
            ? inner : value;
    }
}
