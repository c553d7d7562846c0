using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.StateSync;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for world states that are downloaded by state root and stored.</summary>
internal static class StateEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/chains/{chain}/states").WithTags("states");
        group.MapPost("", PostAsync).RequireAuthorization(Policies.Sync).AddEndpointFilter<IdempotencyFilter>()
            .Produces<StateReport>(StatusCodes.Status202Accepted).WithProblems(400, 404, 422, 503)
            .WithName("postState").WithSummary("Fetches the world state (accounts, storage, code) after a block.")
            .WithDescription(
                "It replaces a running fetch of an older state if the caller is its only owner. Any other running request must "
                    + "end first.");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<StateReport>>().WithProblems(404)
            .WithName("listStates").WithSummary("Lists stored, running and abandoned states, highest first.");
        group.MapGet("/{state}", ShowAsync).RequireAuthorization(Policies.Read).Produces<StateReport>().WithProblems(404)
            .WithName("showState").WithSummary("Returns the status of a state, by block hash.");
        group.MapDelete("/{state}", RemoveAsync).RequireAuthorization(Policies.SyncOrAdmin)
            .Produces(StatusCodes.Status204NoContent).WithProblems(403, 404, 409).WithName("removeState")
            .WithSummary("Cancels a state fetch or removes a stored state. Data that no other state needs is deleted.")
            .WithDescription(
                "Without the scope admin, the caller withdraws from a running or failed fetch that it has posted. "
                    + "The last owner's withdrawal cancels the fetch, and ends its incident. "
                    + "An administrator cancels it for all owners. Only an administrator can remove a stored state.");
    }

    private static async Task<IResult> PostAsync(
        string chain, StatePostJson body, HttpContext context, GatewayChains chains, StateReportCache views, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        BlockId? block = HeightParser.ParseBlock(body.Block);
        if (block is null && body.Block != "safe")
            return Problem.Bad("bad-block", "block must be safe, or NUMBER:HASH with 0x and 64 hex digits.");

        StateCallContext.IsUnderQuota = !Caller.May(context.User, Policies.Admin);
        StateSyncPostResult posted = await grains.GetStateSync(found.ChainId).Post(block, Caller.NameOf(context));
        views.Invalidate(found.ChainId);
        if (posted.Report is { } report)
            return TypedResults.Accepted($"/v1/chains/{found.ChainId}/states/{report.Block.Hash}", report);
        bool lacksHead = block is null && await grains.GetHeads(found.ChainId).GetReport() is { Safe: null, Source: not null };
        return Problem.Refused("state-refused", posted.Refusal ?? "The state was refused.", posted.IsTemporary || lacksHead);
    }

    private static async Task<IResult> ListAsync(string chain, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        StateReport[] states = await grains.GetStateSync(found.ChainId).List();
        return TypedResults.Ok(new PageJson<StateReport>(states, null));
    }

    private static async Task<IResult> ShowAsync(string chain, string state, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        return await FindAsync(found.ChainId, state, grains) is { } report
            ? TypedResults.Ok(report) : NoState(state);
    }

    private static async Task<IResult> RemoveAsync(
        string chain, string state, HttpContext context, GatewayChains chains, StateReportCache views, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (await FindAsync(found.ChainId, state, grains) is not { } report) return NoState(state);
        IStateSyncGrain states = grains.GetStateSync(found.ChainId);
        if (!Caller.May(context.User, Policies.Admin))
        {
            bool hasWithdrawn = await states.Withdraw(report.Hash, Caller.NameOf(context));
            views.Invalidate(found.ChainId);
            return hasWithdrawn ? TypedResults.NoContent() : Problem.Of(
                StatusCodes.Status403Forbidden, "forbidden",
                "Cannot cancel the state sync, because this caller is not one of its owners, or the state is already stored. "
                    + "Use a token with the scope admin.");
        }

        bool isDone = report.State == StateSyncState.Running
            ? await states.Cancel(report.Root) : await states.Prune([report.Root]);
        views.Invalidate(found.ChainId);
        return isDone ? TypedResults.NoContent() : Problem.Conflict(
            "state-moved", "The state fetch was ended or restarted concurrently. Check its status.");
    }

    private static async Task<StateReport?> FindAsync(ulong chainId, string state, IGrainFactory grains) =>
        Hash32.TryParse(state, out Hash32 hash)
            ? Array.Find(await grains.GetStateSync(chainId).List(), r => r.Block.Hash == hash) : null;

    private static IResult NoState(string state) =>
        Problem.NotFound("no-such-state", $"State of block '{CallerText.Short(state)}' not found.");
}
