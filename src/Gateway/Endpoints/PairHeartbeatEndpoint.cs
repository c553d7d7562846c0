using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>The route on which the instances of an HA pair state which clients they own.</summary>
internal static class PairHeartbeatEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapPost("/fleet/pair/heartbeat", ExchangeAsync).WithTags("nodes").RequireAuthorization(Policies.Admin)
            .Produces<PairHeartbeat>().WithProblems(400, 409)
            .WithMetadata(new RpcReadsByPost())   // too frequent for the audit log
            .WithName("exchangeHeartbeat").WithSummary("Exchanges the owners of clients with the other instance of an HA pair.");

    private static async Task<IResult> ExchangeAsync(PairHeartbeat body, IGrainFactory grains)
    {
        if (!body.IsValid())
            return Problem.Bad("bad-pair", "Invalid heartbeat. Expected a run, and clients with a name and a term.");

        return await grains.GetGrain<IPairHeartbeatGrain>(0).Exchange(body) is { } response
            ? TypedResults.Ok(response)
            : Problem.Conflict("no-pair", "This instance sends no heartbeats: it is a cluster, or not part of an HA pair.");
    }
}
