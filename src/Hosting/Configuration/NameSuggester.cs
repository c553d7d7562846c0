namespace OpSync.Hosting.Configuration;

/// <summary>Suggests the closest known name for a misspelled one.</summary>
internal static class NameSuggester
{
    /// <summary>Returns <c> Did you mean 'x'?</c>, or an empty string if no name is close.</summary>
    public static string Hint(string text, IEnumerable<string> names)
    {
        (string name, int distance) = names.Select(n => (n, Distance(text, n)))
            .DefaultIfEmpty(("", int.MaxValue)).MinBy(static p => p.Item2);
        return distance <= Math.Max(2, text.Length / 4) ? $" Did you mean '{name}'?" : "";
    }

    /// <summary>True if at most two edits turn a text into a name. That is certain enough for an error, unlike a hint.</summary>
    public static bool IsTypo(string text, string name) => Distance(text, name) <= 2;

    /// <summary>Case-insensitive Levenshtein distance.</summary>
    private static int Distance(string a, string b)
    {
        int[] row = [.. Enumerable.Range(0, b.Length + 1)];
        for (int i = 1; i <= a.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.Length; j++)
            {
                int cost = char.ToLowerInvariant(a[i - 1]) == char.ToLowerInvariant(b[j - 1]) ? 0 : 1;
                int best = Math.Min(Math.Min(row[j], row[j - 1]) + 1, diagonal + cost);
                diagonal = row[j];
                row[j] = best;
            }
        }

        return row[b.Length];
    }
}
