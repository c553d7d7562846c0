using System.Reflection;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Gateway.Problems;

namespace OpSync.Gateway.Endpoints;

/// <summary>Refuses parameters of a query that a route does not have. A misspelled one would be left out in silence, and another answer
/// given than was asked for. Names that begin with an underscore pass: browsers' libraries add them against caches.</summary>
internal sealed class QueryGuard(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context)
    {
        if (context.GetEndpoint()?.Metadata.GetMetadata<Names>() is not { } names) return next(context);
        string? unknown = context.Request.Query.Keys.FirstOrDefault(k => !k.StartsWith('_') && !names.All.Contains(k, StringComparer.OrdinalIgnoreCase));   // as the library binds them
        if (unknown is null) return next(context);
        string known = names.All.Length == 0 ? "none" : string.Join(", ", names.All);
        return Problem.WriteAsync(
            context, StatusCodes.Status400BadRequest, "unknown-parameter", $"There is no parameter '{CallerText.Short(unknown)}' here; this takes {known}.");
    }

    /// <summary>Notes the parameters of a route: those of its handler that are texts, numbers or switches and do not stand in its path.</summary>
    public static void Describe(EndpointBuilder built)
    {
        if (built is not RouteEndpointBuilder route || built.Metadata.OfType<MethodInfo>().FirstOrDefault() is not { } handler) return;
        string[] names =
        [
            .. handler.GetParameters()
                .Where(p => p.ParameterType == typeof(string) || (Nullable.GetUnderlyingType(p.ParameterType) ?? p.ParameterType).IsPrimitive)
                .Select(p => p.Name!).Where(n => route.RoutePattern.GetParameter(n) is null),
        ];
        built.Metadata.Add(new Names(names));
    }

    /// <summary>Metadata of a route: the names that its query may have.</summary>
    private sealed record Names(string[] All);
}
