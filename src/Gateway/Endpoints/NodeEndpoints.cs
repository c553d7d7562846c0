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
    /// <summary>Maximum attempts of a PATCH request. An attempt fails only if another change to the node succeeded.</summary>
    private const int EditAttemptsMax = 16;

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/nodes").WithTags("nodes");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<NodeReport>>().WithProblems(400, 404)
            .WithName("listNodes").WithSummary("Lists the execution clients and op-nodes that are kept at the tip.");
        group.MapGet("/{node}", ShowAsync).RequireAuthorization(Policies.Read).Produces<NodeReport>().WithProblems(404)
            .WithName("showNode").WithSummary("Returns one node.");
        group.MapPost("", AddAsync).RequireAuthorization(Policies.Admin).AddEndpointFilter<IdempotencyFilter>()
            .Produces<NodeReport>(StatusCodes.Status201Created).WithProblems(400, 404, 409)
            .WithName("addNode").WithSummary("Adds a node, or replaces all of its settings.");
        group.MapPatch("/{node}", EditAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>()
            .WithProblems(400, 404, 409).WithName("editNode").WithSummary("Changes only the given settings of a node.");
        group.MapGet("/{node}/settings", ShowSettingsAsync).RequireAuthorization(Policies.Read).Produces<NodeSettingsJson>()
            .WithProblems(404).WithName("showNodeSettings").WithSummary("Returns a node's settings, without secrets and URLs.");
        group.MapDelete("/{node}", RemoveAsync).RequireAuthorization(Policies.Admin).Produces(StatusCodes.Status204NoContent)
            .WithProblems(404, 409).WithName("removeNode").WithSummary("Removes a node. Its data is not affected.");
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
        await ToResultAsync(node, await FindAsync(node, grains), reports);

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

    private static async Task<IResult> AddAsync(NodePostJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (Validate(body, chains) is { } error) return error;
        if (await FindAsync(body.Name, grains) is { IsConfigured: true }) return Configured();
        if (!await grains.GetNodeRegistry().Add(body.Name))
            return Problem.Conflict("too-many", $"The limit of {INodeRegistryGrain.NodesMax} nodes is reached.");
        return TypedResults.Created($"/v1/nodes/{body.Name}", await grains.GetNode(body.Name).Configure(ToSetup(body, chains)));
    }

    private static async Task<IResult> EditAsync(string node, NodeEditJson body, GatewayChains chains, IGrainFactory grains)
    {
        for (int attempt = 0; attempt < EditAttemptsMax; attempt++)
        {
            if (await FindSetupAsync(node, grains) is not { } previous) return NoNode(node);
            if (previous.IsConfigured) return Configured();
            NodePostJson merged = body.ApplyTo(ToPost(node, previous));
            if (Validate(merged, chains) is { } error) return error;
            try
            {
                NodeSetup setup = ToSetup(merged, chains) with { Expected = previous };
                return TypedResults.Ok(await grains.GetNode(node).Configure(setup));
            }
            catch (DBConcurrencyException)
            {
                // Merge again, with the settings that the other request stored.
            }
        }

        return Problem.Conflict("node-busy", "Failed to change the node, because other requests keep changing it. Retry later.");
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
        if (body is { Engine: null, OpNode: null, Rpc: not null }) return ValidateRpcOnly(body);
        if (body.Engine is null == body.OpNode is null)
            return Problem.Bad("bad-node", "Specify either engine (the Engine API of an execution client) or opNode.");
        if (!NodeSetup.TryReadUrl(body.Engine ?? body.OpNode, out _))
        {
            return Problem.Bad(
                "bad-url", $"{(body.Engine is null ? "opNode" : "engine")} must be an http, https, ws or wss URL.");
        }

        return ValidateClientSettings(body);
    }

    private static IResult? ValidateRpcOnly(NodePostJson body)
    {
        if (!NodeSetup.IsReadOnlyDriver(body.Driver))
        {
            return Problem.Bad(
                "bad-node", "OpSync cannot drive a node that has only rpc. Add engine and jwtSecret, or set driver to observe.");
        }

        return body.JwtSecret is null ? ValidateClientSettings(body) : Problem.Bad("bad-secret", "jwtSecret requires engine.");
    }

    private static IResult? ValidateClientSettings(NodePostJson body)
    {
        if (body.Rpc is not null && !NodeSetup.TryReadUrl(body.Rpc, out _))
            return Problem.Bad("bad-url", "rpc must be an http, https, ws or wss URL.");
        string? head = NodeEditJson.NormalizeHead(body.Head);
        if (head is not null && (body.OpNode is not null || !NodeFollowDistance.TryParse(head, out _)))
        {
            return Problem.Bad(
                "bad-head", "head requires engine, and must be newest, safe, finalized, or a delay of up to 30 days such as 1h.");
        }

        string? driver = NodeEditJson.NormalizeDriver(body.Driver);
        bool isClientDriver = body.OpNode is null && driver is NodeSetup.Supernode or NodeSetup.SoleDriver;
        if (driver is not (null or NodeSetup.Observe) && !isClientDriver)
            return Problem.Bad("bad-driver", "driver must be observe or any, or for an execution client opsync or op-supernode.");
        if (body.JwtSecret is not null && !JwtSecret.TryParse(body.JwtSecret, out _))
            return Problem.Bad("bad-secret", "jwtSecret must be the content of the client's JWT secret file: 64 hex digits.");
        if (body.SyncMode is not null && SyncModeText.Find(body.SyncMode) is null)
            return Problem.Bad("bad-mode", "syncMode must be consensus-layer or execution-layer.");
        return null;
    }

    /// <summary>Converts a validated node.</summary>
    private static NodeSetup ToSetup(NodePostJson body, GatewayChains chains) => ToSetup(body, chains.Find(body.Chain)!.ChainId);

    internal static NodeSetup ToSetup(NodePostJson body, ulong chainId) => new NodeSetup
    {
        ChainId = chainId,
        Kind = body.OpNode is null ? NodeKind.Engine : NodeKind.OpNode,
        Url = new Uri(body.Engine ?? body.OpNode ?? body.Rpc!).ToString(),
        JwtSecret = body.JwtSecret is { } text && JwtSecret.TryParse(text, out JwtSecret? secret) ? secret.Bytes.ToArray() : null,
        SyncMode = SyncModeText.Find(body.SyncMode ?? "") ?? NodeSyncMode.ConsensusLayer,
        SkipsStartCheck = body.SkipSyncStartCheck,
        Rpc = body.Rpc,
        Head = NodeEditJson.NormalizeHead(body.Head),
    }.WithDriver(body.Driver);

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
        (await grains.GetNodeRegistry().List()).Contains(name) ? (await grains.GetNode(name).GetOverrides())?.Setup : null;

    private static async Task<IResult> RemoveAsync(string node, IGrainFactory grains)
    {
        if (await FindAsync(node, grains) is not { } report) return NoNode(node);
        if (report.IsConfigured) return Configured();
        await grains.GetNode(node).Remove();
        await grains.GetNodeRegistry().Remove(node);
        return TypedResults.NoContent();
    }

    internal static async Task<IResult> PauseAsync(
        string node, [Range(1, FleetEndpoints.PauseMax)] int? seconds, string? why, IGrainFactory grains, TimeProvider time,
        GrainReportReader reports)
    {
        if (FleetEndpoints.Check(seconds, why) is { } error) return error;
        if (await FindAsync(node, grains) is null) return NoNode(node);
        if (seconds is null && why is not null)
        {
            await grains.GetNode(node).ApplyPairPause(isPaused: true, isResumed: false, remaining: null, PlainText.Clean(why));
            return await ToResultAsync(node, await FindAsync(node, grains), reports);
        }

        NodeReport? paused = seconds is not { } length ? await grains.GetNode(node).Pause(true)
            : await grains.GetNode(node).PauseUntil(time.GetUtcNow().AddSeconds(length), PlainText.Clean(why ?? ""));
        if (paused is not null) paused = await PauseConfirmation.WaitAsync(paused, grains, time);
        return await ToResultAsync(node, paused, reports);
    }

    internal static async Task<IResult> ResumeAsync(string node, IGrainFactory grains, GrainReportReader reports)
    {
        if (await FindAsync(node, grains) is null) return NoNode(node);
        return await ToResultAsync(node, await grains.GetNode(node).Pause(false), reports);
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
        if (await FindAsync(node, grains) is not { } report) return NoNode(node);
        RollingRestartReport fleet = await grains.GetFleet().SetDrained(node, isDrained);
        statusCache.InvalidateFleet();
        return TypedResults.Ok(await reports.WithServingAsync(report, fleet));
    }

    /// <summary>Queries only registered names, to avoid activating grains for arbitrary input.</summary>
    private static async Task<NodeReport?> FindAsync(string name, IGrainFactory grains) =>
        (await grains.GetNodeRegistry().List()).Contains(name) ? await grains.GetNode(name).GetReport() : null;

    private static async Task<IResult> ToResultAsync(string name, NodeReport? node, GrainReportReader reports) =>
        node is null ? NoNode(name) : TypedResults.Ok(await reports.WithServingAsync(node));

    public static IResult NoNode(string name) =>
        Problem.NotFound("no-such-node", $"Node '{CallerText.Short(name)}' not found.");

    private static IResult Configured() =>
        Problem.Conflict("node-configured", "This node is defined in the configuration. Change it there.");
}
