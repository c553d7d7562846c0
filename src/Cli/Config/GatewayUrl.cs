namespace OpSync.Cli.Config;

/// <summary>Parses the URL of a gateway's JSON-RPC route: <c>/rpc/CHAIN</c> or <c>/rpc/CHAIN/TOKEN</c>.</summary>
internal static class GatewayUrl
{
    /// <summary>True if the path has the form of that route.</summary>
    public static bool IsRoute(Uri url) => SegmentsOf(url) is ["rpc", _] or ["rpc", _, _];

    /// <summary>Returns the token in the path, or null.</summary>
    public static string? TokenOf(Uri url) => SegmentsOf(url) is ["rpc", _, var token] ? Uri.UnescapeDataString(token) : null;

    /// <summary>Returns the base URL of the gateway's REST API.</summary>
    public static Uri ApiOf(Uri url) => new($"{(url.Scheme is "https" or "wss" ? "https" : "http")}://{url.Authority}/");

    /// <summary>True if two texts are URLs of the same chain on the same gateway that differ at most in their tokens.</summary>
    public static bool IsSameRoute(string one, string other) => RouteOf(one) is { } route && route == RouteOf(other);

    private static string? RouteOf(string text) => Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && TokenOf(url) is not null
        ? $"{url.Scheme}://{url.Authority}/rpc/{SegmentsOf(url)[1]}"
        : null;

    private static string[] SegmentsOf(Uri url) => url.AbsolutePath.Split('/', StringSplitOptions.RemoveEmptyEntries);
}
