using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>
/// Rejects unknown query parameters, because silently ignoring a misspelled one would return the wrong result. Names starting
/// with an underscore are allowed, since browser libraries add them for cache busting.
/// </summary>
internal sealed class QueryGuard(RequestDelegate next)
{
    /// <summary>ASP.NET Core joins repeated values with commas, so that from=1&amp;from=200 would be the height 1,200.</summary>
    private static readonly string[] HeightNames = ["from", "to"];

    public Task InvokeAsync(HttpContext context)
    {
        if (context.GetEndpoint()?.Metadata.GetMetadata<Names>() is not { } names) return next(context);
        // case-insensitive, like ASP.NET Core binding
        string? unknown = context.Request.Query.Keys.FirstOrDefault(
            k => !k.StartsWith('_') && !names.All.Contains(k, StringComparer.OrdinalIgnoreCase));
        if (unknown is null)
        {
            return Array.Find(HeightNames, name => context.Request.Query[name].Count > 1) is { } repeated
                ? Problem.WriteAsync(context, StatusCodes.Status400BadRequest, "bad-range", $"{repeated} must be given once.")
                : next(context);
        }

        string known = names.All.Length == 0 ? "none" : string.Join(", ", names.All);
        return Problem.WriteAsync(
            context, StatusCodes.Status400BadRequest, "unknown-parameter",
            $"Unknown parameter '{CallerText.Short(unknown)}'. Supported parameters: {known}.");
    }

    /// <summary>
    /// Records a route's query parameters: the handler's strings, lists and primitives that are not in the path.
    /// </summary>
    public static void Describe(EndpointBuilder built)
    {
        if (built is not RouteEndpointBuilder route || built.Metadata.OfType<MethodInfo>().FirstOrDefault() is not { } handler)
            return;
        string[] names =
        [
            .. handler.GetParameters()
                .Where(p => p.ParameterType == typeof(string) || p.ParameterType == typeof(string[])
                    || (Nullable.GetUnderlyingType(p.ParameterType) ?? p.ParameterType).IsPrimitive)
                .Select(p => p.Name!).Where(n => route.RoutePattern.GetParameter(n) is null),
        ];
        built.Metadata.Add(new Names(names));
    }

    /// <summary>Route metadata listing the allowed query parameters.</summary>
    private sealed record Names(string[] All);
}
