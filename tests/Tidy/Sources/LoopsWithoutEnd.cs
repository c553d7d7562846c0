using System.Text.RegularExpressions;

namespace OpSync.Tidy.Sources;

/// <summary>Finds loops without a condition that wait for something, and that nothing ends but a stop or an exception. Most loops
/// without a condition are others: they read or try until they have a result.</summary>
internal static partial class LoopsWithoutEnd
{
    /// <summary>The heads of those that <c>Loop.EveryAsync</c> does not begin anew.</summary>
    public static IEnumerable<Match> Find(string code)
    {
        string kept = KeptBy(code);
        foreach (Match head in Head().Matches(code))
        {
            int start = code.Length - code.AsSpan(head.Index + head.Length).TrimStart().Length;
            int end = code[start] == '{' ? CodeText.Closing(code, start) : code.IndexOf(';', start);
            string body = Stop().Replace(code[start..end], "");
            if (!body.Contains("await ", StringComparison.Ordinal) || Exit().IsMatch(body)) continue;
            string? method = Method().Matches(code[..head.Index]).LastOrDefault()?.Groups[1].Value;
            if (method is null || !Regex.IsMatch(kept, $@"\b{method}\b")) yield return head;
        }
    }

    /// <summary>All that is handed to the helper, or to a method that does nothing but call it.</summary>
    private static string KeptBy(string code)
    {
        string[] helpers = [@"Loop\.EveryAsync", .. Wrapper().Matches(code).Select(static m => m.Groups[1].Value)];
        return string.Join(' ', Regex.Matches(code, $@"\b({string.Join('|', helpers)})\(")
            .Select(static m => m.Index + m.Length - 1).Select(open => code[open..CodeText.Closing(code, open)]));
    }

    [GeneratedRegex(@"\bwhile \(true\)|\bfor \([^;\n]*; ?;[^\n]*\)")]
    private static partial Regex Head();

    [GeneratedRegex(@"\bif \([\w.]+\.IsCancellationRequested\)\s+(return|break);")]
    private static partial Regex Stop();

    [GeneratedRegex(@"\b(return|break)\b")]
    private static partial Regex Exit();

    [GeneratedRegex(@"\basync [^=;(){}]*?(\w+)\(")]
    private static partial Regex Method();

    [GeneratedRegex(@"\bTask (\w+)\([^;{}]*?\) =>\s*Loop\.EveryAsync\(")]
    private static partial Regex Wrapper();
}
