using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace OpSync.Gateway.Security;

/// <summary>Restricts a gateway without credentials to local programs and its own dashboard.</summary>
/// <remarks>
/// The gateway listens only on loopback, but third-party web pages also run on this machine. They are identified by the Origin
/// header, and DNS rebinding by the Host header.
/// </remarks>
internal static class LocalGuard
{
    /// <summary>Headers that proxies add. A proxy that adds none is indistinguishable from a local program.</summary>
    private static readonly string[] ProxyHeaders =
        ["Forwarded", "Via", "X-Forwarded-For", "X-Forwarded-Host", "X-Forwarded-Proto", "X-Real-IP"];

    /// <summary>Returns why a gateway without credentials rejects a request, or null if it is allowed.</summary>
    public static string? Refusal(HttpContext context, GatewaySettings settings)
    {
        if (settings.HasCredentials) return null;
        HttpRequest request = context.Request;
        if (context.Connection.RemoteIpAddress is { } remote && !IPAddress.IsLoopback(remote))
            return "Without a configured token, only requests from this machine are accepted.";
        if (!IsLoopback(request.Host.Host))
            return "Without a configured token, only requests to 127.0.0.1, ::1 or localhost are accepted.";
        if (Array.Exists(ProxyHeaders, request.Headers.ContainsKey))
            return "Without a configured token, forwarded requests are rejected.";
        if (IsForeignPage(request))
        {
            // A cross-origin page is allowed only if its origin is configured.
            return IsNamedOrigin(request, settings) ? null
                : "Without a configured token, requests from another site or a browser extension are rejected, unless the "
                    + $"setting http.corsOrigins has its origin{OriginOf(request)}.";
        }

        StringValues site = request.Headers["Sec-Fetch-Site"];
        return site.Count > 0 && site[0] is not ("same-origin" or "none")
            ? "Without a configured token, requests from another site are rejected."
            : null;
    }

    /// <summary>
    /// True for a cross-origin request. The scheme is ignored: behind a TLS proxy, the dashboard's origin is https while its
    /// requests arrive over http.
    /// </summary>
    public static bool IsForeignPage(HttpRequest request) =>
        request.Headers.Origin is { Count: > 0 } origin && !IsOwn(origin.ToString(), request.Host);

    /// <summary>Formats the origin as it would be configured, for an error message. Empty if it is not a URL.</summary>
    private static string OriginOf(HttpRequest request) =>
        Uri.TryCreate(request.Headers.Origin.ToString(), UriKind.Absolute, out Uri? page) && page.Host.Length is > 0 and <= 253
            ? $", {page.GetLeftPart(UriPartial.Authority)}" : "";

    private static bool IsOwn(string origin, HostString host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out Uri? page) && page.Scheme is "http" or "https"
            && page.Host.Equals(host.Host, StringComparison.OrdinalIgnoreCase)
            && (host.Port is { } port ? port == page.Port : page.IsDefaultPort);

    /// <summary>True if the request's origin is allowed in the settings.</summary>
    public static bool IsNamedOrigin(HttpRequest request, GatewaySettings settings)
    {
        string origin = request.Headers.Origin.ToString();
        return settings.CorsOrigins.Any(
            o => o == GatewaySettings.EveryOrigin || o.Equals(origin, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>True if a URL's host is localhost or a loopback address.</summary>
    public static bool IsLoopback(string host) =>
        host.TrimEnd('.').Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));
}
