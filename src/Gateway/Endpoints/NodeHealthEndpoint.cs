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

    private static Task<IResult> ShowAliveAsync(string node, NodeStatusCache statusCache) =>
        PassIfUnknownAsync(CheckAliveAsync(node, statusCache));

    private static async Task<IResult> CheckAliveAsync(string node, NodeStatusCache statusCache)
    {
        if ((await statusCache.FindAsync(node)).Value is not { } report) return NodeEndpoints.NoNode(node);
        if (!report.IsStuck) return ToResult(true, "The client needs no restart.");
        return await statusCache.MustRestartAsync(report)
            ? ToResult(false, "The client is stuck on a block that others have passed: restart it.")
            : ToResult(true, "The client is stuck, but must not be restarted yet.");
    }

    private static async Task<IResult> ShowAsync(
        string node, [Range(0, LagMax)] double? maxLag, [Range(0, long.MaxValue)] long? maxBehind, NodeStatusCache statusCache)
    {
        if (maxLag is < 0 or > LagMax or double.NaN)
            return Problem.Bad("bad-lag", $"maxLag must be a number of seconds from 0 to {LagMax}.");
        if (maxBehind < 0) return Problem.Bad("bad-behind", "maxBehind must not be negative.");
        return await PassIfUnknownAsync(CheckHealthAsync(node, maxLag, maxBehind, statusCache));
    }

    private static async Task<IResult> CheckHealthAsync(string node, double? lagMax, long? behindMax, NodeStatusCache statusCache)
    {
        Task<bool> isRestarting = statusCache.IsRestartingAsync(node);
        (NodeReport? report, TimeSpan? staleFor) = await statusCache.FindAsync(node);
        if (report is null) return NodeEndpoints.NoNode(node);
        if (await isRestarting) return ToResult(false, "The node is in a rolling restart.");
        (bool isFresh, string text) = Evaluate(report, lagMax, behindMax);
        if (!isFresh && (report.IsSilent || report.HasSlowCall) && await statusCache.FindInPairAsync(report) is { } remote
            && Evaluate(AsSeenByPair(report, remote), lagMax, behindMax) is (true, var remoteText))
        {
            return ToResult(true, $"{remoteText} Only the other instance of the HA pair reaches the node.");
        }

        if (staleFor is { } age)
        {
            text = string.Create(CultureInfo.InvariantCulture, $"Last known status, from {age.TotalSeconds:F0} s ago: {text}");
        }

        return ToResult(isFresh, text);
    }

    /// <summary>Combines the head that the other instance observes with this instance's tip and target.</summary>
    private static NodeReport AsSeenByPair(NodeReport local, NodeReport remote)
    {
        // The other states, including paused, do not show whether the node responds.
        bool isReached =
            remote.State is NodeState.AtTip or NodeState.Ahead or NodeState.Standby or NodeState.Syncing or NodeState.Waiting;
        double intendedLag = (local.LagSeconds - local.LateSeconds) ?? 0;
        return local with
        {
            State = remote.State,
            IsSilent = !isReached,
            Head = remote.Head,
            LagSeconds = remote.LagSeconds,
            LateSeconds = remote.LagSeconds - intendedLag,
        };
    }

    /// <summary>A 503 for a fault of OpSync would take all nodes out of rotation, or restart all of them.</summary>
    private static async Task<IResult> PassIfUnknownAsync(Task<IResult> check)
    {
        try
        {
            return await check;
        }
        catch (Exception e) when (UnavailableErrors.Is(e))
        {
            return ToResult(true, "The node's status is unknown, because OpSync's silos or store are not responding.");
        }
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
