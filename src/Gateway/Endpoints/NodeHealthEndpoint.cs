using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Reports to load balancers whether a node serves, and to orchestrators whether to restart it.</summary>
internal static class NodeHealthEndpoint
{
    /// <summary>The body of a failed liveness check. Sidecars of any version compare it, so it must not change.</summary>
    public const string RestartRequest = "The client is stuck on a block that others have passed: restart it.";

    /// <summary>The request header in which a ready sidecar reports its client's height.</summary>
    public const string ReadyHeadHeader = "OpSync-Ready-Head";

    private const double LagMax = 86_400;

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/nodes/{node}/health", ShowAsync).RequireAuthorization(Policies.Read).WithMetadata(ProbeRecorder.Marker)
            .Produces<string>(StatusCodes.Status200OK, "text/plain")
            .Produces<string>(StatusCodes.Status503ServiceUnavailable, "text/plain").WithProblems(400, 404)
            .WithTags("nodes").WithName("showNodeHealth")
            .WithSummary("Returns 200 while a node serves its users. format=json returns passes, status and reason.");
        routes.MapGet("/nodes/{node}/alive", ShowAliveAsync).RequireAuthorization(Policies.Read)
            .Produces<string>(StatusCodes.Status200OK, "text/plain")
            .Produces<string>(StatusCodes.Status503ServiceUnavailable, "text/plain").WithProblems(404)
            .WithTags("nodes").WithName("showNodeAlive")
            .WithSummary("Returns 503 if a client is stuck on a block that others have passed. Only one client at a time.");
    }

    private static Task<IResult> ShowAliveAsync(string node, NodeStatusCache statusCache) =>
        PassIfUnknownAsync(CheckAliveAsync(node, statusCache));

    private static async Task<IResult> CheckAliveAsync(string node, NodeStatusCache statusCache)
    {
        if ((await statusCache.FindAsync(node)).Value is not { } report) return NodeEndpoints.NoNode(node);
        if (!report.IsStuck) return ToResult(true, "The client needs no restart.");
        return await statusCache.MustRestartAsync(report)
            ? ToResult(false, RestartRequest)
            : ToResult(true, "The client is stuck, but must not be restarted yet.");
    }

    private static async Task<IResult> ShowAsync(
        string node, [Range(0, LagMax)] double? maxLag, [Range(0, long.MaxValue)] long? maxBehind, bool? failOpen,
        [AllowedValues("text", "json")] string? format, HttpRequest request, NodeHealthChecker checker,
        FailOpenTracker failOpenUse)
    {
        if (maxLag is < 0 or > LagMax or double.NaN)
            return Problem.Bad("bad-lag", $"maxLag must be a number of seconds from 0 to {LagMax}.");
        if (maxBehind < 0) return Problem.Bad("bad-behind", "maxBehind must not be negative.");
        if (format is not (null or "text" or "json")) return Problem.Bad("bad-format", "format must be text or json.");
        ServingLimits limits = new(maxLag, (ulong?)maxBehind);
        ulong? readyHead = ulong.TryParse(request.Headers[ReadyHeadHeader], out ulong number) ? number : null;
        if (await checker.CheckAsync(node, limits, failOpen == true, readyHead) is not { } health)
            return NodeEndpoints.NoNode(node);
        if (failOpen is null) failOpenUse.OnOmitted(node);
        return format == "json"
            ? TypedResults.Json(health, GatewayJson.Default.NodeHealthJson, statusCode: StatusOf(health.Passes))
            : ToResult(health.Passes, health.Reason);
    }

    /// <summary>A 503 for a fault of OpSync would restart all clients.</summary>
    private static async Task<IResult> PassIfUnknownAsync(Task<IResult> check)
    {
        try
        {
            return await check;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return ToResult(true, ServingPolicy.Verdict(ServingStatus.Unknown).Reason);
        }
    }

    private static IResult ToResult(bool passes, string text) =>
        TypedResults.Text(text + "\n", "text/plain", statusCode: StatusOf(passes));

    private static int StatusOf(bool passes) => passes ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
}
