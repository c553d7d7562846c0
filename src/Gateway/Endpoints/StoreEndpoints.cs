using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Storing;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for a chain's disk usage and pruning.</summary>
internal static class StoreEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/chains/{chain}").WithTags("chains");
        group.MapGet("/store", ShowAsync).RequireAuthorization(Policies.Read).Produces<StoreReport>().WithProblems(404)
            .WithName("showStore")
            .WithSummary("Returns the size of a chain's store and the estimated time until the disk is full.");
        group.MapPost("/prune", PruneAsync).RequireAuthorization(Policies.Admin).AddEndpointFilter<IdempotencyFilter>()
            .Produces<PruneJson>(StatusCodes.Status202Accepted).WithProblems(400, 404, 409)
            .WithName("prune").WithSummary("Deletes the blocks below a height, in the background.");
    }

    private static async Task<IResult> ShowAsync(string chain, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        return TypedResults.Ok(await grains.GetPruner(found.ChainId).Reconcile());
    }

    private static async Task<IResult> PruneAsync(string chain, PrunePostJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (body.Below is 0 or >= long.MaxValue) return Problem.Bad("bad-number", "below must be a height above 0.");
        PrunePostResult posted = await grains.GetPruner(found.ChainId).Prune(body.Below, body.Force);
        return posted.NeededBy is { } who
            ? Problem.Conflict(
                "still-needed",
                $"Blocks below {body.Below} are still needed by {who}. Retry later, or prune with force.")
            : TypedResults.Accepted($"/v1/chains/{found.ChainId}/store", new PruneJson { Blocks = posted.Blocks });
    }
}
