using OpSync.Hosting;

namespace OpSync.Cli.Output;

/// <summary>Ids as people see and type them: as much of each as tells it from all others.</summary>
internal static class ShortId
{
    private const int LengthMin = 13;

    /// <summary>Shortens ids for a window. What goes to a pipe or a file has them in full.</summary>
    /// <param name="ids">All that must be told apart.</param>
    public static Func<string, string> For(IEnumerable<string> ids) => Terminal.Width is null ? static id => id : Within(ids);

    /// <summary>Shortens each of some ids to the same length.</summary>
    public static Func<string, string> Within(IEnumerable<string> ids)
    {
        string[] sorted = [.. ids.Distinct().Order(StringComparer.Ordinal)];
        int length = LengthMin;
        for (int i = 1; i < sorted.Length; i++)
            length = Math.Max(length, sorted[i - 1].AsSpan().CommonPrefixLength(sorted[i]) + 1);
        return id => IsName(id) || id.Length <= length ? id : id[..length];
    }

    /// <summary>The one id that begins with a text.</summary>
    /// <returns>Null if none does.</returns>
    /// <exception cref="UsageException">Several do.</exception>
    public static string? Find(string text, IEnumerable<string> ids)
    {
        string[] found = [.. ids.Where(id => id.StartsWith(text, StringComparison.Ordinal))];
        if (found.Length <= 1 || found.Contains(text)) return found.Length == 0 ? null : found.Length == 1 ? found[0] : text;
        Func<string, string> shorten = Within(found);
        string some = string.Join(", ", found.Take(5).Select(shorten)) + (found.Length > 5 ? ", ..." : "");
        throw new UsageException($"'{text}' begins {found.Length} ids: {some}. Give more of the one that you mean.");
    }

    /// <summary>An endpoint is named by its host, which people know.</summary>
    private static bool IsName(string id) => id.StartsWith("rpc:", StringComparison.Ordinal);
}
