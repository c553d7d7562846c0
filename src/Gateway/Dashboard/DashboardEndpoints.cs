using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Routing;
using Microsoft.Net.Http.Headers;
using OpSync.Gateway.Endpoints;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Dashboard;

/// <summary>
/// Serves the dashboard at <c>/</c>. Its static files contain no service data and need no token. It loads data from the REST API
/// like any other caller.
/// </summary>
public static class DashboardEndpoints
{
    /// <summary>
    /// Allows only same-origin files, nothing inline, and no conversion of strings to markup or script (CSP level 3; W3C Trusted
    /// Types).
    /// </summary>
    private const string ContentPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; "
        + "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

    /// <summary>Maps <c>/</c> and <c>/page/*</c>.</summary>
    public static IEndpointRouteBuilder MapOpSyncDashboard(this IEndpointRouteBuilder routes)
    {
        routes.MapGet("/", static (HttpContext context) => Send(context, DashboardAssets.Index))
            .AllowAnonymous().ExcludeFromDescription();
        routes.MapGet("/page/{name}", static (string name, HttpContext context) => Send(context, name))
            .AllowAnonymous().ExcludeFromDescription();
        return routes;
    }

    private static IResult Send(HttpContext context, string name)
    {
        if ((DashboardAssets.All.GetValueOrDefault(name) ?? DashboardAssets.Runbooks.GetValueOrDefault(name)) is not { } asset)
            return Problem.NotFound("no-such-file", $"Dashboard file '{CallerText.Short(name)}' not found.");
        IHeaderDictionary headers = context.Response.Headers;
        headers.ContentSecurityPolicy = ContentPolicy;
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        headers["Permissions-Policy"] = "camera=(), geolocation=(), microphone=(), payment=(), usb=()";

        // Always revalidate, so that files of different versions are never mixed. An unchanged file costs a 304.
        headers.CacheControl = "no-cache";
        FileContentHttpResult file = TypedResults.File(
            asset.Bytes, asset.ContentType, entityTag: EntityTagHeaderValue.Parse(asset.ETag));
        return file;
    }
}
