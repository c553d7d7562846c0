using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Security;

/// <summary>Records the outcome of each health request. It wraps authorization, because a rejected one has no handler.</summary>
internal sealed class ProbeRecorder(RequestDelegate next, ProbeReporter reporter)
{
    /// <summary>Endpoint metadata that marks the health route.</summary>
    public static object Marker { get; } = new HealthRoute();

    public Task InvokeAsync(HttpContext context) =>
        context.GetEndpoint()?.Metadata.GetMetadata<HealthRoute>() is null ? next(context) : RecordAsync(context);

    private async Task RecordAsync(HttpContext context)
    {
        await next(context);
        string node = (string)context.Request.RouteValues["node"]!;
        string? token = BearerHandler.FindToken(context);
        int status = context.Response.StatusCode;
        if (status is StatusCodes.Status401Unauthorized or StatusCodes.Status403Forbidden)
        {
            if (token is not null) reporter.OnRejected(node, token);
            return;
        }

        bool isConfiguredToken = context.Features.Get<AccessGrant>() is { Token.Hash.Length: > 0 };
        reporter.OnAuthorized(node, isConfiguredToken ? token : null, isFound: status != StatusCodes.Status404NotFound);
    }

    private sealed class HealthRoute;
}
