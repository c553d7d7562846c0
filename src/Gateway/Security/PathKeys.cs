using System.Diagnostics;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OpSync.Gateway.Security;

/// <summary>
/// Extracts an access token from the end of the path, for callers that can configure only a URL: wallets and indexers under
/// <c>/rpc</c>, load balancers and probes under <c>/health</c> and <c>/alive</c>.
/// </summary>
/// <remarks>
/// <code>
/// /rpc/CHAIN/KEY              ──► /rpc/CHAIN
/// /v1/nodes/NODE/health/KEY   ──► /v1/nodes/NODE/health
/// </code>
/// Later middleware, logs and metrics see the path without the token. Proxies do log paths, so only read-only tokens are
/// accepted: see <see cref="BearerHandler"/>.
/// </remarks>
internal sealed class PathKeys(RequestDelegate next)
{
    private static readonly object Key = new();

    /// <summary>Returns the token extracted from a request's path, or null.</summary>
    public static string? Of(HttpContext context) => context.Items[Key] as string;

    public Task InvokeAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        if (request.Path.Value?.TrimEnd('/') is { } path && FindKey(path) is { } start && start < path.Length)
        {
            context.Items[Key] = path[start..];
            request.Path = path[..(start - 1)];
            if (context.Features.Get<IHttpRequestFeature>() is { } raw) raw.RawTarget = request.Path + request.QueryString;
            if (Activity.Current is { } span && span.GetTagItem("url.path") is not null)
                span.SetTag("url.path", request.Path.Value);
        }

        return next(context);
    }

    /// <summary>Returns the offset of the token in a path, or null if there is none.</summary>
    private static int? FindKey(string path)
    {
        string[] parts = path.Split('/');
        bool hasKey = (parts is ["", var rpc, { Length: > 0 }, _] && Is(rpc, "rpc"))
            || (parts is ["", var v1, var nodes, _, var health, _] && Is(v1, "v1") && Is(nodes, "nodes")
                && (Is(health, "health") || Is(health, "alive")));
        return hasKey ? path.LastIndexOf('/') + 1 : null;
    }

    private static bool Is(string part, string name) => part.Equals(name, StringComparison.OrdinalIgnoreCase);
}
