using System.Text;

namespace OpSync.Silo.Http;

/// <summary>Headers for the servers that want a key there. Each server gets its own, and no other one hears of them.</summary>
public sealed class ServerHeaders
{
    private volatile ServerHeaders? _reloaded;   // what was taken since
    private readonly ILookup<string, (string Name, string Value)> _byServer;

    /// <param name="headers">The headers, with the URL of the server that each is for. Of a URL the host and the port
    /// count.</param>
    public ServerHeaders(IEnumerable<(Uri Server, string Name, string Value)> headers) =>
        _byServer = headers.ToLookup(static h => NameOf(h.Server), static h => (h.Name, h.Value));

    /// <summary>No headers for anybody.</summary>
    public static ServerHeaders None => new([]);

    /// <summary>The headers for requests to a URL.</summary>
    public IEnumerable<(string Name, string Value)> For(Uri url) => _reloaded?.For(url) ?? _byServer[NameOf(url)];

    /// <summary>Goes on with other headers.</summary>
    public void Reload(ServerHeaders updated) => _reloaded = updated;

    /// <summary>The same with some more, and with what no client sends by itself: what stands before the @ of the URL (RFC 7617,
    /// section 2), and behind TLS the name of a server whose address was put in its place (<see cref="PinnedUrl"/>). With that
    /// name its certificate is compared. Without TLS, clients refuse names more often than addresses.</summary>
    public IEnumerable<(string Name, string Value)> For(Uri url, IEnumerable<(string Name, string Value)> more)
    {
        (string Name, string Value)[] headers = [.. For(url), .. more];
        if (url.UserInfo is { Length: > 0 } user && !Has("Authorization"))
            yield return (
                "Authorization", "Basic " + Convert.ToBase64String(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(user))));
        if (url.Scheme is "https" or "wss" && PinnedUrl.NameIn(url) is { } host && !Has("Host"))
            yield return ("Host", url.IsDefaultPort ? host : $"{host}:{url.Port}");
        foreach ((string, string) header in headers) yield return header;

        bool Has(string name) => headers.Any(h => h.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>The same for HTTP and for WebSockets, with and without TLS kept apart.</summary>
    private static string NameOf(Uri url) =>
        $"{url.Scheme is "https" or "wss"} {PinnedUrl.NameIn(url) ?? url.IdnHost}:{url.Port}";
}
