using System.ComponentModel.DataAnnotations;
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
            .Produces<NodeReport>(StatusCodes.Status201Created).WithProblems(400, 404, 409)
            .WithName("addNode").WithSummary("Adds a node, or changes its settings.");
        group.MapDelete("/{node}", RemoveAsync).RequireAuthorization(Policies.Admin).Produces(StatusCodes.Status204NoContent)
            .WithProblems(404, 409).WithName("removeNode").WithSummary("Removes a node. Its data is not affected.");
        group.MapPost("/{node}/pause", PauseAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>()
            .WithProblems(400, 404)
            .WithName("pauseNode").WithSummary("Stops sending blocks to a node, until it is resumed or for some seconds.");
        group.MapPost("/{node}/resume", ResumeAsync).RequireAuthorization(Policies.Admin).Produces<NodeReport>().WithProblems(404)
            .WithName("resumeNode").WithSummary("Resumes a node. A block that it rejected is sent once more.");
    }

    private static async Task<IResult> ListAsync(
        string? chain, string? cursor, [Range(1, Paging.LimitMax)] int? limit, GatewayChains chains, GrainReportReader reports)
    {
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        return await Paging.PageAsync(
            await reports.OfNodesAsync(chain is null ? null : chains.Find(chain)!.ChainId), static n =>
                n.Name, NodeGrainKey.IsValidName, cursor, limit, static n => Task.FromResult<NodeReport?>(n));
    }

    private static async Task<IResult> ShowAsync(string node, IGrainFactory grains) =>
        ToResult(node, await FindAsync(node, grains));

    private static async Task<IResult> AddAsync(NodePostJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (!NodeGrainKey.IsValidName(body.Name))
        {
            return Problem.Bad(
                "bad-name", $"name must be at most {NodeGrainKey.NameLengthMax} letters, digits, dots, dashes and underscores.");
        }

        if (chains.Find(body.Chain) is not { } chain) return ChainEndpoints.NoChain(body.Chain);
        if (body.Engine is null == body.OpNode is null)
            return Problem.Bad("bad-node", "Specify either engine (the Engine API of an execution client) or opNode.");
        if (!NodeSetup.TryReadUrl(body.Engine ?? body.OpNode, out Uri? url))
        {
            return Problem.Bad(
                "bad-url", $"{(body.Engine is null ? "opNode" : "engine")} must be an http, https, ws or wss URL.");
        }

        if (body.Rpc is not null && !NodeSetup.TryReadUrl(body.Rpc, out _))
            return Problem.Bad("bad-url", "rpc must be an http, https, ws or wss URL.");
        string? head = body.Head == "newest" ? null : body.Head;
        if (head is not null && (body.Engine is null || !NodeFollowDistance.TryParse(head, out _)))
        {
            return Problem.Bad(
                "bad-head", "head requires engine, and must be newest, safe, finalized, or a delay of up to 30 days such as 1h.");
        }

        if (body.Driver is not (null or NodeSetup.Supernode or NodeSetup.SoleDriver)
            || body is { Driver: not null, Engine: null })
        {
            return Problem.Bad("bad-driver", $"driver requires engine, and is {NodeSetup.SoleDriver} or {NodeSetup.Supernode}.");
        }

        JwtSecret? secret = null;
        if (body.JwtSecret is not null && !JwtSecret.TryParse(body.JwtSecret, out secret))
            return Problem.Bad("bad-secret", "jwtSecret must be the content of the client's JWT secret file: 64 hex digits.");
        if (SyncModeText.Find(body.SyncMode ?? "consensus-layer") is not { } mode)
            return Problem.Bad("bad-mode", "syncMode must be consensus-layer or execution-layer.");
        if (await FindAsync(body.Name, grains) is { IsConfigured: true }) return Configured();
        if (!await grains.GetNodeRegistry().Add(body.Name))
            return Problem.Conflict("too-many", $"The limit of {INodeRegistryGrain.NodesMax} nodes is reached.");
        NodeReport report = await grains.GetNode(body.Name).Configure(new NodeSetup
        {
            ChainId = chain.ChainId,
            Kind = body.Engine is null ? NodeKind.OpNode : NodeKind.Engine,
            Url = url.ToString(),
            JwtSecret = secret?.Bytes.ToArray(),
            SyncMode = mode,
            SkipsStartCheck = body.SkipSyncStartCheck,
            Rpc = body.Rpc,
            Head = head,
            HasSupernode = body.Driver == NodeSetup.Supernode,
            IsSoleDriver = body.Driver == NodeSetup.SoleDriver,
        });
        return TypedResults.Created($"/v1/nodes/{body.Name}", report);
    }

    private static async Task<IResult> RemoveAsync(string node, IGrainFactory grains)
    {
        if (await FindAsync(node, grains) is not { } report) return NoNode(node);
        if (report.IsConfigured) return Configured();
        await grains.GetNode(node).Remove();
        await grains.GetNodeRegistry().Remove(node);
        return TypedResults.NoContent();
    }

    private static async Task<IResult> PauseAsync(
        string node, [Range(1, FleetEndpoints.PauseMax)] int? seconds, string? why, IGrainFactory grains, TimeProvider time)
    {
        if (FleetEndpoints.Check(seconds, why) is { } error) return error;
        if (await FindAsync(node, grains) is null) return NoNode(node);
        return ToResult(node, seconds is not { } length ? await grains.GetNode(node).Pause(true)
            : await grains.GetNode(node).PauseUntil(time.GetUtcNow().AddSeconds(length), PlainText.Clean(why ?? "")));
    }

    private static async Task<IResult> ResumeAsync(string node, IGrainFactory grains) =>
        ToResult(node, await FindAsync(node, grains) is null ? null : await grains.GetNode(node).Pause(false));

    /// <summary>Queries only registered names, to avoid activating grains for arbitrary input.</summary>
    private static async Task<NodeReport?> FindAsync(string name, IGrainFactory grains) =>
        (await grains.GetNodeRegistry().List()).Contains(name) ? await grains.GetNode(name).GetReport() : null;

    private static IResult ToResult(string name, NodeReport? node) =>
        node is null ? NoNode(name) : TypedResults.Ok(node);

    public static IResult NoNode(string name) =>
        Problem.NotFound("no-such-node", $"Node '{CallerText.Short(name)}' not found.");

    private static IResult Configured() =>
        Problem.Conflict("node-configured", "This node is defined in the configuration. Change it there.");
}
