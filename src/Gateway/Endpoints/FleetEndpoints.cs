using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for fleet-wide operations.</summary>
internal static class FleetEndpoints
{
    /// <summary>Maximum pause duration in seconds (30 days).</summary>
    public const int PauseMax = 30 * 86_400;

    private const int ReasonMax = 200;

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/fleet").WithTags("nodes");
        group.MapGet("/turn", ShowAsync).RequireAuthorization(Policies.Read).Produces<RollingRestartReport>()
            .WithProblems(404).WithName("showTurn").WithSummary("Returns the progress of the rolling restart.");
        group.MapPost("/turn", BeginAsync).RequireAuthorization(Policies.Admin)
            .Produces<RollingRestartReport>().WithProblems(400, 404, 409)
            .WithName("beginTurn").WithSummary("Starts a rolling restart, or resumes an interrupted one.");
        group.MapPost("/turn/step", StepAsync).RequireAuthorization(Policies.Admin)
            .Produces<RollingRestartReport>().WithProblems(400, 409)
            .WithMetadata(new RpcReadsByPost())   // too frequent for the audit log
            .WithName("stepTurn")
            .WithSummary("Reports the status of the restart scripts and returns which ones to run. Call it every few seconds.");
        group.MapPost("/pause", PauseAsync).RequireAuthorization(Policies.Admin).Produces<PageJson<NodeReport>>()
            .WithProblems(400, 404).WithName("pauseAll")
            .WithSummary("Pauses all nodes for a number of seconds, or each node of one chain as if by name.");
        group.MapPost("/resume", ResumeAsync).RequireAuthorization(Policies.Admin).Produces<PageJson<NodeReport>>()
            .WithProblems(400, 404).WithName("resumeAll")
            .WithSummary("Resumes all nodes. With fleetOnly=true, nodes that were paused by name stay paused.");
        group.MapPost("/pair", SyncPairAsync).RequireAuthorization(Policies.Admin)
            .Produces<PairSyncMessage>().WithProblems(400, 409)
            .WithMetadata(new RpcReadsByPost())
            .WithName("tellPair").WithSummary("Exchanges state with the other instance of an HA pair, every 2 seconds.");
        group.MapPost("/pair/handover", AcceptHandoverAsync).RequireAuthorization(Policies.Admin)
            .Produces(StatusCodes.Status204NoContent).WithProblems(409)
            .WithName("acceptHandover").WithSummary("Takes over the clients of the stopping instance of an HA pair.");
    }

    /// <summary>Validates the parameters of a pause. Returns null if they are valid.</summary>
    public static IResult? Check(int? seconds, string? why)
    {
        if (seconds is < 1 or > PauseMax) return Problem.Bad("bad-seconds", $"seconds must be from 1 to {PauseMax}.");
        return why?.Length > ReasonMax ? Problem.Bad("bad-reason", $"why must be at most {ReasonMax} characters.") : null;
    }

    private static async Task<IResult> ShowAsync(string? chain, GatewayChains chains, IGrainFactory grains)
    {
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        RollingRestartReport report = await grains.GetFleet().GetReport();
        return TypedResults.Ok(chain is null ? report : report.ForChain(chains.Find(chain)!.ChainId));
    }

    private static async Task<IResult> BeginAsync(
        RollingRestartPost body, string? chain, GatewayChains chains, IGrainFactory grains, GrainReportReader reports)
    {
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        if (body.Nodes?.Any(static n => n is null || !NodeGrainKey.IsValidName(n)) == true)
            return Problem.Bad("bad-name", "nodes must contain valid node names.");
        List<ValidationResult> errors = [];
        if (!Validator.TryValidateObject(body, new ValidationContext(body), errors, validateAllProperties: true))
            return Problem.Bad("bad-turn", errors[0].ErrorMessage!);
        if (chain is null) return ToResult(await grains.GetFleet().BeginRollingRestart(body));

        ulong chainId = chains.Find(chain)!.ChainId;
        NodeReport[] nodes = await ReadNodesAsync(chainId, grains, reports);
        if (body.Nodes?.Except(nodes.Select(static n => n.Name)).FirstOrDefault() is { } unknown)
            return Problem.Conflict("turn-refused", $"Chain {chainId} has no node '{unknown}'.");
        IEnumerable<string> eligible = nodes.Where(static n => n is { IsObserved: false, State: not NodeState.Paused })
            .Select(static n => n.Name).OrderBy(Incidents.SortKeyOf, StringComparer.Ordinal);
        return ToResult(await grains.GetFleet().BeginRollingRestart(
            body with { ChainId = chainId, IsWholeChain = body.Nodes is null, Nodes = body.Nodes ?? [.. eligible] }));
    }

    private static async Task<IResult> SyncPairAsync(PairSyncMessage body, IGrainFactory grains, HttpContext context)
    {
        // The JSON reader rejects a missing member of these types, but accepts an explicit null.
        if (body is not { Run: not null, Decisions: not null, Told: not null, Verdict: not null }
            || body.Turn is not { Out: not null, Alone: not null }
            || body.Decisions.Any(static d => d is not { Key: not null, Value: not null }))
        {
            return Problem.Bad("bad-pair", "Incomplete pair message. Expected run, decisions, turn, told and verdict.");
        }

        List<ValidationResult> errors = [];
        foreach (object part in body.Decisions.Prepend<object>(body))
        {
            if (!Validator.TryValidateObject(part, new ValidationContext(part), errors, validateAllProperties: true))
                return Problem.Bad("bad-pair", errors[0].ErrorMessage!);
        }

        // Most messages carry no decision, and one arrives every 2 seconds.
        if (body.Decisions.Length > 0) context.Items[RpcReadsByPost.Changed] = body.Decisions.Select(Describe).ToList();
        return await grains.GetPair().Exchange(body) is { } response ? TypedResults.Ok(response) : NoPair();
    }

    private static async Task<IResult> AcceptHandoverAsync(IGrainFactory grains) =>
        await grains.GetGrain<IPairHandoverGrain>(0).Accept() ? TypedResults.NoContent() : NoPair();

    private static IResult NoPair() => Problem.Conflict("no-pair", "This instance is not configured as part of an HA pair.");

    /// <summary>Formats a decision for the audit log. The value for a node is only a fingerprint of its setup.</summary>
    internal static string Describe(PairEntry decision)
    {
        bool isSet = decision.Value.Length > 0;
        string action = DecisionKey.Parse(decision.Key)?.Subject switch
        {
            DecisionSubject.Definition => isSet ? "added" : "removed",
            DecisionSubject.Drain => isSet ? "drained" : "undrained",
            DecisionSubject.Pause or DecisionSubject.FleetPause =>
                decision.Value.StartsWith("paused", StringComparison.Ordinal) ? "paused" : "resumed",
            null => "ignored",
        };
        return PlainText.Clean($"{decision.Key}={action}");
    }

    private static async Task<IResult> StepAsync(RollingRestartStepPost body, IGrainFactory grains) =>
        body is { Command: not null, Scripts: not null } ? ToResult(await grains.GetFleet().StepRollingRestart(body))
            : Problem.Bad("bad-turn", "Incomplete step. Expected command and scripts.");

    private static async Task<IResult> PauseAsync(
        [Range(1, PauseMax)] int? seconds, string? why, string? chain, GatewayChains chains, IGrainFactory grains,
        GrainReportReader reports, TimeProvider time)
    {
        if (Check(seconds, why) is { } error) return error;
        if (chain is not null)
        {
            return chains.Find(chain) is { } found
                ? await PauseChainAsync(found.ChainId, seconds, why, grains, reports, time)
                : ChainEndpoints.NoChain(chain);
        }

        if (seconds is not { } length)
            return Problem.Bad("bad-seconds", "seconds is required, because a fleet-wide pause must expire.");
        await new NodeCommandRouter(grains).PauseFleetAsync(TimeSpan.FromSeconds(length), PlainText.Clean(why ?? ""), time);
        IReadOnlyList<NodeReport> nodes = await reports.OfNodesAsync(null);
        NodeReport[] confirmed = await Task.WhenAll(nodes.Select(n => PauseConfirmation.WaitAsync(n, grains, time)));
        return TypedResults.Ok(new PageJson<NodeReport>(confirmed, null));
    }

    private static async Task<IResult> ResumeAsync(
        bool? fleetOnly, string? chain, GatewayChains chains, IGrainFactory grains, GrainReportReader reports)
    {
        if (chain is not null)
        {
            if (fleetOnly == true) return Problem.Bad("bad-chain", "fleetOnly cannot be combined with chain.");
            return chains.Find(chain) is { } found
                ? await ResumeChainAsync(found.ChainId, grains, reports)
                : ChainEndpoints.NoChain(chain);
        }

        NodeCommandRouter commands = new(grains);
        await commands.ResumeFleetAsync();
        if (fleetOnly != true)
        {
            // Read from the grains, because a cached report may predate a pause.
            await Task.WhenAll((await grains.GetNodeRegistry().List()).Select(grains.GetNode).Select(async node =>
            {
                if (await node.GetReport() is { } report) await commands.ResumeIfHaltedAsync(report);
            }));
        }

        return await ListAsync(reports);
    }

    private static async Task<IResult> PauseChainAsync(
        ulong chainId, int? seconds, string? why, IGrainFactory grains, GrainReportReader reports, TimeProvider time)
    {
        string? reason = why is null ? null : PlainText.Clean(why);
        NodeCommandRouter commands = new(grains);
        NodeReport[] nodes = await ReadNodesAsync(chainId, grains, reports);
        NodeReport?[] paused = await Task.WhenAll(nodes.Select(n => commands.PauseAsync(n, seconds, reason, time)));
        NodeReport[] confirmed =
            await Task.WhenAll(paused.OfType<NodeReport>().Select(n => PauseConfirmation.WaitAsync(n, grains, time)));
        return TypedResults.Ok(new PageJson<NodeReport>(confirmed, null));
    }

    private static async Task<IResult> ResumeChainAsync(ulong chainId, IGrainFactory grains, GrainReportReader reports)
    {
        NodeReport[] nodes = await ReadNodesAsync(chainId, grains, reports);
        await Task.WhenAll(nodes.Select(new NodeCommandRouter(grains).ResumeIfHaltedAsync));
        return TypedResults.Ok(new PageJson<NodeReport>([.. await reports.OfNodesAsync(chainId)], null));
    }

    /// <summary>Returns the current reports of a chain's nodes. Fails if a node that may belong to it does not respond.</summary>
    private static async Task<NodeReport[]> ReadNodesAsync(ulong chainId, IGrainFactory grains, GrainReportReader reports)
    {
        IEnumerable<string> ofOtherChains = (await reports.OfNodesAsync(null))
            .Where(n => n.ChainId != 0 && n.ChainId != chainId).Select(static n => n.Name);
        string[] names = await grains.GetNodeRegistry().List();
        NodeReport?[] nodes = await Task.WhenAll(names.Except(ofOtherChains).Select(name => grains.GetNode(name).GetReport()));
        return [.. nodes.OfType<NodeReport>().Where(n => n.ChainId == chainId)];
    }

    private static async Task<IResult> ListAsync(GrainReportReader reports) =>
        TypedResults.Ok(new PageJson<NodeReport>([.. await reports.OfNodesAsync(null)], null));

    private static IResult ToResult(RollingRestartReport report) => report.Refusal is { } refusal
        ? Problem.Conflict("turn-refused", refusal) : TypedResults.Ok(report);
}
