using System.Text.RegularExpressions;

namespace OpSync.Storage.Postgres.ConnectionStrings;

/// <summary>Splits a libpq keyword/value string, such as <c>host=db user=opsync password='it\'s a secret'</c>.</summary>
internal static partial class KeywordForm
{
    /// <summary>libpq's separators. Other white space, such as a no-break space, belongs to a value.</summary>
    private const string Space = @" \t-\r";

    /// <summary>True if the text starts with a lowercase name, and is not just a list with semicolons as separators.</summary>
    public static bool Matches(string text) =>
        FirstName().IsMatch(text) && (!text.Contains(';', StringComparison.Ordinal) || NameAfterSpace().IsMatch(text));

    /// <summary>Returns the parameters in order, up to and including the first malformed one.</summary>
    public static List<ConnectionParameter> Split(string text)
    {
        List<ConnectionParameter> parameters = [];
        int end = 0;
        foreach (Match match in Parameter().Matches(text))
        {
            Group value = match.Groups["value"];
            string? unescaped = value.Success ? Escape().Replace(value.Value, "$1") : null;
            parameters.Add(new ConnectionParameter(match.Groups["name"].Value, unescaped));
            if (unescaped is null) return parameters;
            end = match.Index + match.Length;
        }

        if (!text.AsSpan(end).IsWhiteSpace()) parameters.Add(ConnectionParameter.Malformed);
        return parameters;
    }

    [GeneratedRegex(@"^\s*[a-z_]+\s*=")]
    private static partial Regex FirstName();

    [GeneratedRegex(@"[^;\s]\s+[a-z_]+\s*=")]
    private static partial Regex NameAfterSpace();

    [GeneratedRegex(
        $@"\G[{Space}]*(?<name>[^={Space}]+)[{Space}]*=[{Space}]*"
            + $@"(?:'(?<value>(?:\\.|[^'\\])*)'|(?!')(?<value>(?:\\.?|[^{Space}\\])*))?",
        RegexOptions.Singleline)]
    private static partial Regex Parameter();

    [GeneratedRegex(@"\\(.?)", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
