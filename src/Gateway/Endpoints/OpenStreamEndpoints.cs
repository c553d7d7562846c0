using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Listing;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for finding and ending the open streams of all gateways.</summary>
internal static class OpenStreamEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/streams").WithTags("blocks");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read)
            .Produces<PageJson<StreamReport>>().WithProblems(400, 404, 503)
            .WithName("listStreams").WithSummary("Lists the open streams and downloads of all gateways, newest first.")
            .WithDescription(
                "'owner' is the name of the caller's token. The rates are means of the last 10 s. If a gateway has stopped "
                    + "reporting, its streams have 'staleSeconds' and no rates, and are dropped after 30 s.");
        group.MapDelete("/{id}", EndAsync).RequireAuthorization(Policies.Admin)
            .Produces(StatusCodes.Status204NoContent).WithProblems(404, 503)
            .WithName("endStream").WithSummary("Ends a stream or a download, on any gateway.")
            .WithDescription(
                "A stream's last record is the error stream-ended, whose 'retry' is false. A download's connection is aborted. "
                    + "The caller can open another one while its token is valid.");
    }

    private static async Task<IResult> ListAsync(
        string? chain, string? cursor, [Range(1, Paging.LimitMax)] int? limit, GatewayChains chains, IStreamDirectory streams)
    {
        GatewayChain? found = chain is null ? null : chains.Find(chain);
        if (chain is not null && found is null) return ChainEndpoints.NoChain(chain);

        // One more than the largest page shows whether another page follows.
        StreamReport[] page = await streams.ListAsync(new StreamListQuery(found?.ChainId, cursor, Paging.LimitMax + 1));
        return await Paging.PageAsync(
            page, static s => s.Id, IsId, cursor, limit, Task.FromResult<StreamReport?>, isComplete: false);
    }

    private static async Task<IResult> EndAsync(string id, IStreamDirectory streams) =>
        (IsId(id) ? await streams.EndAsync(id) : StreamEndResult.NotFound) switch
        {
            StreamEndResult.Ended => TypedResults.NoContent(),
            StreamEndResult.NotFound => Problem.NotFound("no-such-stream", $"Stream '{CallerText.Short(id)}' is not open."),
            StreamEndResult.Unconfirmed =>
                Problem.Deferred("unavailable", $"The stream's gateway has not responded. {Problem.OutcomeUnknown}"),
        };

    private static bool IsId(string text) => Guid.TryParseExact(text, "N", out _);
}
