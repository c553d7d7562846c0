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
    /// <summary>Far above any real term, and far enough below an overflow.</summary>
    private const long TermMax = 1L << 52;

    private const int RunLengthMax = 64;

    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapPost("/fleet/pair/heartbeat", ExchangeAsync).WithTags("nodes").RequireAuthorization(Policies.Admin)
            .Produces<PairHeartbeat>().WithProblems(400, 409)
            .WithMetadata(new RpcReadsByPost())   // too frequent for the audit log
            .WithName("exchangeHeartbeat").WithSummary("Exchanges the owners of clients with the other instance of an HA pair.");

    private static async Task<IResult> ExchangeAsync(PairHeartbeat body, IGrainFactory grains)
    {
        bool isValid = body is { Run.Length: > 0 and <= RunLengthMax, Clients: not null }
            && body.Clients.All(static client => client is { Name: not null, Term: >= 0 and <= TermMax, CallMs: >= 0 });
        if (!isValid) return Problem.Bad("bad-pair", "Invalid heartbeat. Expected a run, and clients with a name and a term.");

        return await grains.GetGrain<IPairHeartbeatGrain>(0).Exchange(body) is { } response
            ? TypedResults.Ok(response)
            : Problem.Conflict("no-pair", "This instance sends no heartbeats: it is a cluster, or not part of an HA pair.");
    }
}
