using System.ComponentModel.DataAnnotations;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.HttpResults;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for incidents, chain history and configuration checks.</summary>
internal static class MonitoringEndpoints
{
    /// <summary>Zero-pads IDs so that they sort numerically as strings.</summary>
    private const string IdKey = "D20";

    private const int HoursMax = 168;
    private const int HoursDefault = 24;

    public static readonly string HoursAllowed = $"a whole number from 1 to {HoursMax}";

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapGet("/incidents", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<Incident>>()
            .WithProblems(400, 404).WithTags("status").WithName("listIncidents")
            .WithSummary("Lists open incidents and those of the last week, newest first.");
        routes.MapGet("/chains/{chain}/history", ShowHistoryAsync).RequireAuthorization(Policies.Read).Produces<HistoryReport>()
            .WithProblems(400, 404).WithTags("chains").WithName("showHistory")
            .WithSummary("Returns the sync rate and lag history of a chain and its nodes, for up to a week.");

        // Readers may not run the checks, because they cause calls to every node and provider.
        routes.MapPost("/checks", CheckAsync).RequireAuthorization(Policies.Admin).Produces<PageJson<CheckReport>>()
            .WithMetadata(new DisableRequestTimeoutAttribute()).WithProblems(409).WithTags("status").WithName("runChecks")
            .WithSummary("Checks the configuration and connections of one silo, within a minute. Changes nothing.");

        routes.MapGet("/fleet/pair/fingerprints", ShowFingerprints).RequireAuthorization(Policies.Admin)
            .Produces<PairFingerprints>().WithTags("nodes").WithName("showFingerprints")
            .WithSummary("Returns short hashes of the settings that the other instance of an HA pair compares with its own.");
    }

    private static Ok<PairFingerprints> ShowFingerprints(HttpContext context) => TypedResults.Ok(
        context.RequestServices.GetService<IServiceChecker>()?.GetFingerprints() ?? new PairFingerprints(null, null, null));

    private static async Task<IResult> CheckAsync(IGrainFactory grains, FailOpenTracker failOpenUse, HttpContext context)
    {
        CheckReport[] checks = await grains.GetGrain<IDoctorGrain>(0).Check().WaitAsync(context.RequestAborted);
        if (context.RequestServices.GetService<IServiceChecker>() is { } local) checks = [.. checks, .. local.CheckGateway()];
        if (failOpenUse.Evaluate() is { } notice) checks = [.. checks, notice];
        return TypedResults.Ok(new PageJson<CheckReport>(checks, Next: null));
    }

    private static async Task<IResult> ListAsync(
        string? chain, string? node, string? cursor, [Range(1, Paging.LimitMax)] int? limit, GatewayChains chains,
        IGrainFactory grains)
    {
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        if (node is not null && !NodeGrainKey.IsValidName(node))
            return Problem.Bad("bad-name", $"node must be a node name, not '{CallerText.Short(node)}'.");
        ulong? id = chain is null ? null : chains.Find(chain)!.ChainId;
        Incident[] all = await grains.GetHealthMonitor().GetIncidents();
        return await Paging.PageAsync(
            all.Where(i => (id is null || i.ChainId == id) && (node is null || i.Node == node)),
            static i => i.Id.ToString(IdKey, CultureInfo.InvariantCulture),
            static k => k.Length == 20 && k.All(char.IsAsciiDigit),
            cursor, limit, static i => Task.FromResult<Incident?>(i));
    }

    private static async Task<IResult> ShowHistoryAsync(
        string chain, [Range(1, HoursMax)] int? hours, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (hours is < 1 or > HoursMax) return Problem.Bad("bad-hours", $"hours must be {HoursAllowed}.");
        return TypedResults.Ok(await grains.GetHistory(found.ChainId).Get(hours ?? HoursDefault));
    }
}
