using System.ComponentModel.DataAnnotations;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>
/// Routes for the cluster-wide blocklist. Addresses and subnets are blocked here, peers under <c>/v1/peers</c>.
/// </summary>
internal static class BlockedEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/blocked").WithTags("peers");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<BlockedJson>>().WithProblems(400)
            .WithName("listBlocked").WithSummary("Lists blocked and banned peers, addresses and subnets.");
        group.MapPost("", BlockAsync).RequireAuthorization(Policies.Admin).Produces<BlockedJson>().WithProblems(400, 409)
            .WithName("blockNetwork")
            .WithSummary("Blocks an address or a subnet for a number of seconds, or until it is unblocked.");
        group.MapDelete("", UnblockAsync).RequireAuthorization(Policies.Admin)
            .Produces(StatusCodes.Status204NoContent).WithProblems(400, 404)
            .WithName("unblockNetwork").WithSummary("Unblocks exactly this address or subnet.");
    }

    private static async Task<IResult> ListAsync(string? cursor, [Range(1, Paging.LimitMax)] int? limit, IGrainFactory grains) =>
        await Paging.PageAsync(
            (await grains.GetCluster().List()).Entries, e => e.Subject,
            static k => PeerAddress.IsName(k) || NetworkText.TryParse(k, out _), cursor, limit,
            e => Task.FromResult<BlockedJson?>(Json.JsonMapper.Blocked(e)));

    private static async Task<IResult> BlockAsync(BlockPostJson body, IGrainFactory grains, TimeProvider time)
    {
        if (!NetworkText.TryParse(body.Network, out IPNetwork network)) return NoNetwork();
        if (body.Seconds is < 1) return Problem.Bad("bad-seconds", "seconds must be 1 or more. Omit it to block indefinitely.");
        BlockedEntry block = new(
            NetworkText.Write(network), IsPeer: false,
            body.Seconds is { } length ? time.GetUtcNow().AddSeconds(length) : null, [], ByOperator: true);
        return await grains.GetCluster().BlockNetwork(block.Subject, block.Until) == BlockVerdict.Done
            ? TypedResults.Ok(Json.JsonMapper.Blocked(block))
            : Problem.Conflict(
                "blocked-full",
                "The list of blocked addresses and subnets is full; "
                    + "unblock some, or block a subnet instead of its addresses.");
    }

    private static async Task<IResult> UnblockAsync(string network, IGrainFactory grains)
    {
        if (!NetworkText.TryParse(network, out IPNetwork parsed)) return NoNetwork();
        string text = NetworkText.Write(parsed);
        return await grains.GetCluster().UnblockNetwork(text)
            ? TypedResults.NoContent()
            : Problem.NotFound("not-blocked", $"{text} is not blocked by an operator; /v1/blocked lists what is.");
    }

    private static IResult NoNetwork() =>
        Problem.Bad("bad-network", "network must be an IP address or a subnet: 192.0.2.7, 192.0.2.0/24, 2001:db8::/32.");
}
