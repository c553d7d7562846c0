using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>The service's status summary.</summary>
internal static class StatusEndpoints
{
    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/status", ShowAsync).RequireAuthorization(Policies.Read).Produces<StatusJson>()
            .WithProblems(404).WithTags("status").WithName("showStatus")
            .WithSummary("Returns the version, uptime, chain summaries, nodes and health status, optionally of one chain.");

    private static async Task<IResult> ShowAsync(
        string? chain, HttpContext context, GatewaySettings settings, GatewayChains chains, ChainViewCache views,
        GrainReportReader reports, HealthSummaryCache healthCache, GatewayClock clock, IGrainFactory grains)
    {
        GatewayChain? selected = chain is null ? null : chains.Find(chain);
        if (chain is not null && selected is null) return ChainEndpoints.NoChain(chain);

        // Read concurrently, so that timeouts do not add up during an outage.
        Task<ChainJson[]> summaries = views.ListAsync(selected is null ? chains.All : [selected]);
        Task<IReadOnlyList<NodeReport>> nodes = reports.OfNodesAsync(null);
        Task<HealthSummary?> health = healthCache.FindAsync();
        await Task.WhenAll(summaries, nodes, health);

        // The other parts may have waited seconds for a silo that was healthy when the request arrived.
        if (await health is { State: HealthState.Well }) health = healthCache.FindAsync();
        HealthSummary? verdict = await health;
        if (selected is not null && verdict is not null)
        {
            IEnumerable<Incident> open = verdict.Troubles.Length < HealthSummary.ProblemsMax
                ? verdict.Troubles
                : (await grains.GetHealthMonitor().GetIncidents()).Where(static i => i.Ended is null);
            verdict = ChainHealthFilter.Apply(verdict, open, (await summaries)[0], await nodes);
        }

        return TypedResults.Ok(new StatusJson
        {
            Version = settings.Version,
            Now = clock.Now,
            UptimeSeconds = Math.Round(clock.Uptime.TotalSeconds, 1),
            Anonymous = settings switch
            {
                { HasCredentials: false, OpenAdmin: true } => "all",
                { HasCredentials: false } => "sync",
                { OpenRead: true } => "read",
                _ => "none",
            },
            Access = new AccessJson(
                context.User.FindFirst(BearerHandler.NameClaim)?.Value,
                [.. context.User.FindAll(BearerHandler.ScopeClaim).Select(static scope => scope.Value)]),
            Chains = await summaries,
            Nodes = (await nodes).Where(n => selected is null || n.ChainId == selected.ChainId).ToArray(),
            Verdict = verdict,
        });
    }
}

/// <summary>Tracks the gateway's uptime.</summary>
internal sealed class GatewayClock(TimeProvider time)
{
    private readonly long _started = time.GetTimestamp();

    public DateTimeOffset Now => time.GetUtcNow();

    public TimeSpan Uptime => time.GetElapsedTime(_started);
}
