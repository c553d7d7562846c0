using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Peers;
using OpSync.Gateway.Json;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>The route from which other nodes learn how to dial the silos.</summary>
internal static class SiloEndpoints
{
    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/silos", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<SiloPeerJson>>()
            .WithProblems(400).WithTags("peers").WithName("listSilos")
            .WithSummary("Lists the running silos with their peer IDs and P2P addresses.");

    private static async Task<IResult> ListAsync(string? cursor, [Range(1, Paging.LimitMax)] int? limit, IGrainFactory grains) =>
        await Paging.PageAsync(
            (await grains.GetCluster().GetSilos()).Silos, static silo => silo.PeerId, PeerAddress.IsPeerId, cursor, limit,
            static silo => Task.FromResult<SiloPeerJson?>(new SiloPeerJson(silo.Name, silo.PeerId, silo.Addresses)));
}
