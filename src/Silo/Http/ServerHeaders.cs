using System.Text;

namespace OpSync.Silo.Http;

/// <summary>
/// Per-server request headers, such as API keys. A header is sent only to the server that it is configured for.
/// </summary>
public sealed class ServerHeaders
{
    private readonly ILookup<string, (string Name, string Value)> _byServer;

    /// <param name="headers">The headers, each with its server's URL. URLs are matched by host and port.</param>
    public ServerHeaders(IEnumerable<(Uri Server, string Name, string Value)> headers) =>
        _byServer = headers.ToLookup(static h => NameOf(h.Server), static h => (h.Name, h.Value));

    /// <summary>An empty set of headers.</summary>
    public static ServerHeaders None { get; } = new([]);

    /// <summary>The headers for requests to a URL.</summary>
    public IEnumerable<(string Name, string Value)> For(Uri url) => _byServer.Count == 0 ? [] : _byServer[NameOf(url)];

    /// <summary>
    /// Returns the configured headers, the additional ones, and two that HTTP clients do not add automatically: basic
    /// authentication from the URL's user info (RFC 7617, section 2) and, with TLS, the original host of a
    /// <see cref="PinnedUrl"/>, against which the certificate is validated. Without TLS the host is not set, because execution
    /// clients reject host names more often than IP addresses.
    /// </summary>
    public IEnumerable<(string Name, string Value)> For(Uri url, IEnumerable<(string Name, string Value)> more)
    {
        (string Name, string Value)[] headers = [.. For(url), .. more];
        if (url.UserInfo is { Length: > 0 } user && !Has("Authorization"))
        {
            yield return (
                "Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(user))));
        }

        if (url.Scheme is "https" or "wss" && PinnedUrl.NameIn(url) is { } host && !Has("Host"))
            yield return ("Host", url.IsDefaultPort ? host : $"{host}:{url.Port}");
        foreach ((string, string) header in headers) yield return header;

        bool Has(string name) => headers.Any(h => h.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Returns a key that is the same for HTTP and WebSockets, but differs with and without TLS.</summary>
    private static string NameOf(Uri url) =>
        $"{url.Scheme is "https" or "wss"} {PinnedUrl.NameIn(url) ?? url.IdnHost}:{url.Port}";
}
