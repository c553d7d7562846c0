using OpSync.Hosting;

namespace OpSync.Cli.Output;

/// <summary>Abbreviates IDs to unique prefixes and resolves such prefixes.</summary>
internal static class ShortId
{
    private const int LengthMin = 13;

    /// <summary>Shortens IDs for a terminal. Pipes and files get full IDs.</summary>
    /// <param name="ids">All IDs that must remain distinct.</param>
    public static Func<string, string> For(IEnumerable<string> ids) => Terminal.Width is null ? static id => id : Within(ids);

    /// <summary>Shortens a set of IDs to a common length at which they are unique.</summary>
    public static Func<string, string> Within(IEnumerable<string> ids)
    {
        string[] sorted = [.. ids.Distinct().Order(StringComparer.Ordinal)];
        int length = LengthMin;
        for (int i = 1; i < sorted.Length; i++)
            length = Math.Max(length, sorted[i - 1].AsSpan().CommonPrefixLength(sorted[i]) + 1);
        return id => IsName(id) || id.Length <= length ? id : id[..length];
    }

    /// <summary>Finds the single ID with a given prefix.</summary>
    /// <returns>Null if no ID matches.</returns>
    /// <exception cref="UsageException">Several IDs match.</exception>
    public static string? Find(string text, IEnumerable<string> ids)
    {
        string[] found = [.. ids.Where(id => id.StartsWith(text, StringComparison.Ordinal))];
        if (found.Length <= 1) return found.FirstOrDefault();
        if (found.Contains(text)) return text;
        Func<string, string> shorten = Within(found);
        string some = string.Join(", ", found.Take(5).Select(shorten)) + (found.Length > 5 ? ", ..." : "");
        throw new UsageException($"Ambiguous prefix '{text}' matches {found.Length} ids: {some}. Specify a longer prefix.");
    }

    /// <summary>RPC endpoint IDs contain a recognizable host name and are not shortened.</summary>
    private static bool IsName(string id) => id.StartsWith("rpc:", StringComparison.Ordinal);
}
