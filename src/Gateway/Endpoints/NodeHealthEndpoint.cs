using System.ComponentModel.DataAnnotations;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Reports to load balancers whether a node is fresh, and to orchestrators whether to restart it.</summary>
internal static class NodeHealthEndpoint
{
    private const double LagMax = 86_400;

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/nodes/{node}/health", ShowAsync).RequireAuthorization(Policies.Read)
            .Produces<string>(StatusCodes.Status200OK, "text/plain")
            .Produces<string>(StatusCodes.Status503ServiceUnavailable, "text/plain").WithProblems(400, 404)
            .WithTags("nodes").WithName("showNodeHealth")
            .WithSummary("Returns 200 while a node's head is recent, for load balancers.");
        routes.MapGet("/nodes/{node}/alive", ShowAliveAsync).RequireAuthorization(Policies.Read)
            .Produces<string>(StatusCodes.Status200OK, "text/plain")
            .Produces<string>(StatusCodes.Status503ServiceUnavailable, "text/plain").WithProblems(404)
            .WithTags("nodes").WithName("showNodeAlive")
            .WithSummary("Returns 503 if a client is stuck on a block that others have passed. Only one client at a time.");
    }

    private static async Task<IResult> ShowAliveAsync(string node, NodeStatusCache statusCache) =>
        await statusCache.FindAsync(node) is not { } report ? NodeEndpoints.NoNode(node)
        : await statusCache.MustRestartAsync(report)
            ? ToResult(false, "The client is stuck on a block that others have passed: restart it.")
        : ToResult(true, report.IsStuck ? "The client is stuck, but must not be restarted yet." : "The client needs no restart.");

    private static async Task<IResult> ShowAsync(
        string node, [Range(0, LagMax)] double? maxLag, [Range(0, long.MaxValue)] long? maxBehind, NodeStatusCache statusCache)
    {
        if (maxLag is < 0 or > LagMax or double.NaN)
            return Problem.Bad("bad-lag", $"maxLag must be a number of seconds from 0 to {LagMax}.");
        if (maxBehind < 0) return Problem.Bad("bad-behind", "maxBehind must not be negative.");
        if (await statusCache.FindAsync(node) is not { } report) return NodeEndpoints.NoNode(node);
        (bool isFresh, string text) = await statusCache.IsRestartingAsync(node) ? (false, "The node is in a rolling restart.")
            : Evaluate(report, maxLag, maxBehind);
        return ToResult(isFresh, text);
    }

    private static IResult ToResult(bool isHealthy, string text) => TypedResults.Text(
        text + "\n", "text/plain", statusCode: isHealthy ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable);

    /// <summary>
    /// Returns whether a node is fresh, and why. Without explicit limits, lag is measured against the node's target, so a node
    /// that deliberately trails the tip is fresh, as is one whose chain is not followed.
    /// </summary>
    /// <param name="lagMax">Maximum age of the node's head in seconds; null for no limit.</param>
    /// <param name="behindMax">Maximum number of blocks behind; null for no limit.</param>
    internal static (bool IsFresh, string Text) Evaluate(NodeReport node, double? lagMax, long? behindMax)
    {
        if (node.IsSilent) return (false, "The node is unreachable.");
        (double? lag, double? limit) = lagMax is null && behindMax is null
            ? (node.LateSeconds, NodeReport.HealthyLateSecondsMax) : (node.LagSeconds, lagMax);
        if ((limit is not null && lag is null) || (behindMax is not null && node.Behind is null))
            return (false, "The node's head is unknown.");
        string text = string.Create(
            CultureInfo.InvariantCulture,
            $"The node's head is {node.LagSeconds ?? 0:F0} s old and {node.Behind ?? 0} blocks behind.");
        return (!(lag > limit) && !(node.Behind > (ulong?)behindMax), text);
    }
}
