using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

internal static class MetricsEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/metrics", WriteAsync).RequireAuthorization(Policies.Read)
            .Produces(200, contentType: "text/plain").WithTags("health")
            .WithName("metrics").WithSummary("Returns metrics in the Prometheus text format.");

    private static async Task WriteAsync(
        HttpContext context, GatewayMetrics metrics, PrometheusScrape scrape, GatewayChains chains, ChainViewCache views)
    {
        await metrics.RefreshAsync(chains, views);
        await scrape.HandleAsync(context);
    }
}
