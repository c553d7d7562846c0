using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;

namespace OpSync.Codec.Primitives;

/// <summary>Removes known secrets from text before it reaches a log, an incident, an API response or the terminal.</summary>
/// <remarks>
/// The list is process-wide, because any component may receive an error that repeats another component's secret. A secret stays
/// on it after a reload, since in-flight calls may still fail with it. Thread-safe.
/// </remarks>
public static partial class Redactor
{
    /// <summary>The replacement for a secret.</summary>
    public const string Mask = "***";

    /// <summary>Shorter values are ignored: masking them would garble ordinary words, and thereby reveal them.</summary>
    private const int LengthMin = 8;

    /// <summary>Minimum length of a path segment or query value that is treated as an API key.</summary>
    private const int KeyLengthMin = 16;

    /// <summary>Above this count, the oldest secrets are evicted.</summary>
    private const int SecretsMax = 8_192;

    private static readonly Lock Gate = new();
    private static readonly Queue<string> ByAge = [];
    private static readonly ConditionalWeakTable<Uri, object> Urls = [];

    /// <summary>Longest first, so that a secret that contains another one is masked completely.</summary>
    private static volatile string[] s_secrets = [];

    /// <summary>Adds secrets.</summary>
    public static void Register(params IEnumerable<string> secrets)
    {
        lock (Gate)
        {
            string[] added =
                [.. secrets.Where(static s => s.Length >= LengthMin && !VariableReference().IsMatch(s)).Except(s_secrets)];
            if (added.Length == 0) return;
            foreach (string secret in added) ByAge.Enqueue(secret);
            while (ByAge.Count > SecretsMax) ByAge.Dequeue();
            s_secrets = [.. ByAge.OrderByDescending(static s => s.Length)];
        }
    }

    /// <summary>Adds the credentials and keys in a URL. Cheap if called again with the same instance.</summary>
    public static void Register(Uri url)
    {
        ArgumentNullException.ThrowIfNull(url);
        if (Urls.TryGetValue(url, out _)) return;
        string credentials = Uri.UnescapeDataString(url.UserInfo);
        string[] parts =
        [
            url.UserInfo, url.UserInfo.Split(':', 2)[^1], Convert.ToBase64String(Encoding.UTF8.GetBytes(credentials)),

            // Lowercase words, such as "optimism-mainnet", are names rather than keys.
            .. url.PathAndQuery.Split('/', '?', '&', '=')
                .Where(static p => p.Length >= KeyLengthMin && !p.All(static c => char.IsAsciiLetterLower(c) || c is '-' or '_')),
        ];
        Register(parts.Concat(parts.Select(static p => Uri.UnescapeDataString(p))));
        Urls.TryAdd(url, "");
    }

    /// <summary>Adds the credentials and keys of all URLs in a text.</summary>
    public static void RegisterUrlsIn(string text)
    {
        foreach (Match match in Url().Matches(text))
        {
            if (Uri.TryCreate($"https://{match.Groups[1].Value}", UriKind.Absolute, out Uri? url)) Register(url);
        }
    }

    /// <summary>Returns the text with all secrets masked, ignoring case; the same instance if it contains none.</summary>
    public static string Redact(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        foreach (string secret in s_secrets) text = text.Replace(secret, Mask, StringComparison.OrdinalIgnoreCase);
        return text;
    }

    /// <summary>Also matches a URL that was mistaken for a file path, which collapses its double slash.</summary>
    [GeneratedRegex(@"(?:https?|wss?):/+([^\s,]+)", RegexOptions.IgnoreCase)]
    private static partial Regex Url();

    /// <summary>An unexpanded <c>${NAME}</c> is not a secret, and the error about the unset variable must show it.</summary>
    [GeneratedRegex(@"^\$\{[A-Za-z_][A-Za-z0-9_]*\}$")]
    private static partial Regex VariableReference();
}
