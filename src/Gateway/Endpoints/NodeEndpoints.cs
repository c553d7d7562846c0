using System.ComponentModel.DataAnnotations;
using System.Data;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Json;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Nodes;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Nodes that are kept at the tip.</summary>
internal static class NodeEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/nodes").WithTags("nodes");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<NodeReport>>().WithProblems(400, 404)
            .WithName("listNodes").WithSummary("Lists the execution clients and op-nodes that are kept at the tip.");
        group.MapGet("/{node}", ShowAsync).RequireAuthorization(Policies.Read).Produces<NodeReport>().WithProblems(404)
            .WithName("showNode").WithSummary("Returns one node.");
        group.MapPost("", AddAsync).RequireAuthorization(Policies.Admin).AddEndpointFilter<IdempotencyFilter>()
            .Produces<NodeReport>(StatusCodes.Status201Created).WithProblems(400, 404, 409, 503)
            .WithName("addNode").WithSummary("Adds a node, or replaces all of its settings.");
        group.MapPatch("/{node}", EditAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>()
            .WithProblems(400, 404, 409, 503).WithName("editNode").WithSummary("Changes only the given settings of a node.");
        group.MapGet("/{node}/settings", ShowSettingsAsync).RequireAuthorization(Policies.Read).Produces<NodeSettingsJson>()
            .WithProblems(404).WithName("showNodeSettings").WithSummary("Returns a node's settings, without secrets and URLs.");
        group.MapDelete("/{node}", RemoveAsync).RequireAuthorization(Policies.Admin).Produces(StatusCodes.Status204NoContent)
            .WithProblems(404, 409, 503).WithName("removeNode").WithSummary("Removes a node. Its data is not affected.");
        group.MapPost("/{node}/pause", PauseAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>()
            .WithProblems(400, 404)
            .WithName("pauseNode").WithSummary("Stops sending blocks to a node, until it is resumed or for some seconds.");
        group.MapPost("/{node}/resume", ResumeAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>().WithProblems(404)
            .WithName("resumeNode").WithSummary("Resumes a node. A block that it rejected is sent once more.");
        group.MapPost("/{node}/drain", DrainAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>().WithProblems(404)
            .WithName("drainNode").WithSummary("Fails a node's health check until it is undrained. It still receives blocks.");
        group.MapPost("/{node}/undrain", UndrainAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>()
            .WithProblems(404).WithName("undrainNode").WithSummary("Returns a drained node to the load balancers.");
    }

    private static async Task<IResult> ListAsync(
        string? chain, string? cursor, [Range(1, Paging.LimitMax)] int? limit, GatewayChains chains, GrainReportReader reports)
    {
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        return await Paging.PageAsync(
            await reports.OfNodesAsync(chain is null ? null : chains.Find(chain)!.ChainId), static n =>
                n.Name, NodeGrainKey.IsValidName, cursor, limit, static n => Task.FromResult<NodeReport?>(n));
    }

    private static async Task<IResult> ShowAsync(string node, IGrainFactory grains, GrainReportReader reports) =>
        await ToResultAsync(node, await new NodeCommandRouter(grains).FindAsync(node), reports);

    private static async Task<IResult> ShowSettingsAsync(string node, IGrainFactory grains)
    {
        if (await FindSetupAsync(node, grains) is not { } setup) return NoNode(node);
        return TypedResults.Ok(ToSettings(setup));
    }

    internal static NodeSettingsJson ToSettings(NodeSetup setup) => new()
    {
        Driver = setup.Driver,
        SkipSyncStartCheck = setup.SkipsStartCheck,
        HasJwtSecret = setup.JwtSecret is not null,
        HasRpc = setup.Rpc is not null,
    };

    internal static async Task<IResult> AddAsync(NodePostJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (Validate(body, chains) is { } error) return error;
        return await ChangeAsync(
            body.Name, new NodeCommandRouter(grains).PutAsync(body.Name, _ => ToSetup(body, chains)),
            change => TypedResults.Created($"/v1/nodes/{body.Name}", change.Report));
    }

    internal static async Task<IResult> EditAsync(string node, NodeEditJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (!await new NodeCatalog(grains).IsRegisteredAsync(node)) return NoNode(node);
        IResult? error = null;
        IResult result = await ChangeAsync(
            node, new NodeCommandRouter(grains).PutAsync(node, Merge), static change => TypedResults.Ok(change.Report));
        return error ?? result;

        NodeSetup? Merge(NodeSetup? previous)
        {
            if (previous is null) return null;
            NodePostJson merged = body.ApplyTo(ToPost(node, previous));
            error = Validate(merged, chains);
            return error is null ? ToSetup(merged, chains) : null;
        }
    }

    internal static Task<IResult> RemoveAsync(string node, IGrainFactory grains) =>
        ChangeAsync(node, new NodeCommandRouter(grains).DeleteAsync(node), static _ => TypedResults.NoContent());

    /// <summary>Awaits a change of the catalog, and converts its outcome to a response.</summary>
    private static async Task<IResult> ChangeAsync(
        string node, Task<NodeChangeResult> changing, Func<NodeChangeResult, IResult> success)
    {
        try
        {
            NodeChangeResult change = await changing;
            return change.Outcome switch
            {
                NodeChangeOutcome.Done => success(change),
                NodeChangeOutcome.Refused =>
                    Problem.Conflict("node-configured", "This node is defined in the configuration. Change it there."),
                NodeChangeOutcome.NotFound or NodeChangeOutcome.Skipped => NoNode(node),
                NodeChangeOutcome.Full =>
                    Problem.Conflict("too-many", $"The limit of {INodeRegistryGrain.NodesMax} nodes is reached."),
            };
        }
        catch (DBConcurrencyException)
        {
            return Problem.Deferred(
                "node-busy", "Failed to change the node, because other requests keep changing it. Retry later.");
        }
    }

    /// <summary>Returns null if the node is valid.</summary>
    private static IResult? Validate(NodePostJson body, GatewayChains chains)
    {
        if (!NodeGrainKey.IsValidName(body.Name))
        {
            return Problem.Bad(
                "bad-name", $"name must be at most {NodeGrainKey.NameLengthMax} letters, digits, dots, dashes and underscores.");
        }

        if (chains.Find(body.Chain) is null) return ChainEndpoints.NoChain(body.Chain);
        NodeSpec spec = ToSpec(body);
        if (spec.Validate().FirstOrDefault() is { } error)
            return Problem.Bad(error.Code, error.Setting is null ? error.Message : $"Invalid {error.Setting}: {error.Message}");
        if (body.JwtSecret is null) return null;
        if (spec.HasOnlyRpc) return Problem.Bad("bad-secret", "jwtSecret requires engine.");
        return JwtSecret.TryParse(body.JwtSecret, out _)
            ? null
            : Problem.Bad("bad-secret", "jwtSecret must be the content of the client's JWT secret file: 64 hex digits.");
    }

    private static NodeSpec ToSpec(NodePostJson body) => new()
    {
        Engine = body.Engine,
        OpNode = body.OpNode,
        Rpc = body.Rpc,
        Head = body.Head,
        Driver = body.Driver,
        SyncMode = body.SyncMode,
        SkipsStartCheck = body.SkipSyncStartCheck,
    };

    /// <summary>Converts a validated node.</summary>
    private static NodeSetup ToSetup(NodePostJson body, GatewayChains chains) => ToSetup(body, chains.Find(body.Chain)!.ChainId);

    internal static NodeSetup ToSetup(NodePostJson body, ulong chainId) => ToSpec(body).ToSetup(
        chainId, body.JwtSecret is { } text && JwtSecret.TryParse(text, out JwtSecret? secret) ? secret.Bytes.ToArray() : null);

    internal static NodePostJson ToPost(string name, NodeSetup setup) => new()
    {
        Name = name,
        Chain = setup.ChainId.ToString(CultureInfo.InvariantCulture),
        Engine = setup is { Kind: NodeKind.Engine, HasOnlyRpc: false } ? setup.Url : null,
        OpNode = setup.Kind == NodeKind.OpNode ? setup.Url : null,
        JwtSecret = setup.JwtSecret is { } secret ? Convert.ToHexStringLower(secret) : null,
        SyncMode = SyncModeText.Format(setup.SyncMode),
        SkipSyncStartCheck = setup.SkipsStartCheck,
        Rpc = setup.Rpc,
        Head = setup.Head,
        Driver = setup.Driver,
    };

    private static async Task<NodeSetup?> FindSetupAsync(string name, IGrainFactory grains) =>
        await new NodeCatalog(grains).IsRegisteredAsync(name) ? (await grains.GetNode(name).GetOverrides())?.Setup : null;

    internal static async Task<IResult> PauseAsync(
        string node, [Range(1, FleetEndpoints.PauseMax)] int? seconds, string? why, IGrainFactory grains, TimeProvider time,
        GrainReportReader reports)
    {
        if (FleetEndpoints.Check(seconds, why) is { } error) return error;
        NodeCommandRouter commands = new(grains);
        if (await commands.FindAsync(node) is not { } report) return NoNode(node);
        NodeReport? paused = await commands.PauseAsync(report, seconds, why is null ? null : PlainText.Clean(why), time);
        if (paused is not null) paused = await PauseConfirmation.WaitAsync(paused, grains, time);
        return await ToResultAsync(node, paused, reports);
    }

    internal static async Task<IResult> ResumeAsync(string node, IGrainFactory grains, GrainReportReader reports)
    {
        NodeCommandRouter commands = new(grains);
        if (await commands.FindAsync(node) is not { } report) return NoNode(node);
        return await ToResultAsync(node, await commands.ResumeAsync(report), reports);
    }

    private static Task<IResult> DrainAsync(
        string node, IGrainFactory grains, NodeStatusCache statusCache, GrainReportReader reports) =>
        SetDrainedAsync(node, isDrained: true, grains, statusCache, reports);

    private static Task<IResult> UndrainAsync(
        string node, IGrainFactory grains, NodeStatusCache statusCache, GrainReportReader reports) =>
        SetDrainedAsync(node, isDrained: false, grains, statusCache, reports);

    internal static async Task<IResult> SetDrainedAsync(
        string node, bool isDrained, IGrainFactory grains, NodeStatusCache statusCache, GrainReportReader reports)
    {
        NodeCommandRouter commands = new(grains);
        if (await commands.FindAsync(node) is not { } report) return NoNode(node);
        RollingRestartReport fleet = await commands.SetDrainedAsync(report, isDrained);
        statusCache.InvalidateFleet();
        return TypedResults.Ok(await reports.WithServingAsync(report, fleet));
    }

    private static async Task<IResult> ToResultAsync(string name, NodeReport? node, GrainReportReader reports) =>
        node is null ? NoNode(name) : TypedResults.Ok(await reports.WithServingAsync(node));

    public static IResult NoNode(string name) =>
        Problem.NotFound("no-such-node", $"Node '{CallerText.Short(name)}' not found.");
}
