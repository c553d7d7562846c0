using System.ComponentModel.DataAnnotations;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Contracts.Peers;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for the peers that blocks are requested from.</summary>
internal static class PeerEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/peers").WithTags("peers");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<PeerReport>>().WithProblems(400, 404)
            .WithName("listPeers").WithSummary("Lists peers with their scores, ledgers and counters.");
        group.MapGet("/{peer}", ShowAsync).RequireAuthorization(Policies.Read).Produces<PeerReport>().WithProblems(404)
            .WithName("showPeer").WithSummary("Returns one peer.");
        group.MapPost("", AddAsync).RequireAuthorization(Policies.Admin).AddEndpointFilter<IdempotencyFilter>()
            .Produces<PeerReport>(StatusCodes.Status201Created).WithProblems(400, 404)
            .WithName("addPeer").WithSummary("Adds a peer and connects to it.");
        group.MapDelete("/{peer}", RemoveAsync).RequireAuthorization(Policies.Admin)
            .Produces(StatusCodes.Status204NoContent).WithProblems(404, 409)
            .WithName("removePeer").WithSummary("Removes a peer from every chain. An existing ban remains.")
            .WithDescription("A banned or blocked peer loses its addresses, but stays listed so that it can be unblocked.");
        group.MapPost("/{peer}/block", BlockAsync).RequireAuthorization(Policies.Admin)
            .Produces<PeerReport>().WithProblems(400, 404)
            .WithName("blockPeer").WithSummary("Blocks a peer for a number of seconds, or until it is unblocked.");
        group.MapPost("/{peer}/unblock", UnblockAsync)
            .RequireAuthorization(Policies.Admin).Produces<PeerReport>().WithProblems(404)
            .WithName("unblockPeer").WithSummary("Clears a peer's block, ban, cooldown and penalties.");
        group.MapPost("/{peer}/protect", ProtectAsync)
            .RequireAuthorization(Policies.Admin).Produces<PeerReport>().WithProblems(404)
            .WithName("protectPeer").WithSummary("Protects a peer: it gets a cooldown instead of a ban.");
        group.MapPost("/{peer}/unprotect", UnprotectAsync)
            .RequireAuthorization(Policies.Admin).Produces<PeerReport>().WithProblems(404)
            .WithName("unprotectPeer").WithSummary("Removes a peer's protection from bans.");
    }

    private static async Task<IResult> ListAsync(
        string? chain, string? cursor, [Range(1, Paging.LimitMax)] int? limit,
        GatewayChains chains, IGrainFactory grains, GrainReportReader reports)
    {
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        HashSet<string> ids = [];
        foreach (GatewayChain one in chain is null ? chains.All : [chains.Find(chain)!])
            ids.UnionWith((await grains.GetChain(one.ChainId).GetReport()).SourceIds);
        return await Paging.PageAsync(
            ids, id => id, PeerAddress.IsName, cursor, limit, async id => await reports.OfPeerAsync(id));
    }

    private static async Task<IResult> ShowAsync(string peer, GatewayChains chains, IGrainFactory grains) =>
        await IsKnownAsync(peer, chains, grains) ? TypedResults.Ok(await grains.GetPeer(peer).GetReport()) : NoPeer(peer);

    private static async Task<IResult> AddAsync(PeerPostJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(body.Chain) is not { } chain) return ChainEndpoints.NoChain(body.Chain);
        if (PeerAddress.PeerIdOf(body.Address) is not { } id)
        {
            return Problem.Bad(
                "bad-address",
                "address must be a TCP multiaddr that ends in the peer id, such as /ip4/10.0.0.7/tcp/9222/p2p/16Uiu2HA..., "
                    + "or enode://KEY@HOST:PORT of an execution client.");
        }

        PeerReport report = await grains.GetChain(chain.ChainId)
            .AddPeer(id, [PeerAddress.Clean(body.Address)], configured: false);
        return TypedResults.Created($"/v1/peers/{id}", report);
    }

    private static async Task<IResult> RemoveAsync(string peer, GatewayChains chains, IGrainFactory grains)
    {
        if (!await IsKnownAsync(peer, chains, grains)) return NoPeer(peer);
        return await ForgetAsync(peer, chains.All, grains)
            ? TypedResults.NoContent()
            : Problem.Conflict("peer-configured", "This peer is defined in the configuration. Remove it there.");
    }

    /// <summary>Removes a peer. Returns false if the configuration defines it.</summary>
    public static async Task<bool> ForgetAsync(string peer, IEnumerable<GatewayChain> chains, IGrainFactory grains)
    {
        IPeerGrain grain = grains.GetPeer(peer);
        bool isBanned = (await grain.GetReport()).BannedUntil is not null;
        if (!await grain.Forget()) return false;

        // A starting silo restores the bans that its chains list, and the peer's next update would list it again anyway.
        if (isBanned) return true;
        foreach (GatewayChain chain in chains) await grains.GetChain(chain.ChainId).ForgetPeer(peer);
        return true;
    }

    /// <summary>Blocks a peer by ID, even if it is unknown.</summary>
    private static async Task<IResult> BlockAsync(
        string peer, [Range(1, int.MaxValue)] int? seconds, HttpRequest request, IGrainFactory grains, TimeProvider time)
    {
        if (!PeerAddress.IsName(peer)) return Problem.Bad("bad-peer", $"'{CallerText.Short(peer)}' is not a base58 peer id.");

        // Reject a body, so that a duration sent there does not result in a permanent block. Some clients send an empty object
        // with every POST.
        byte[] body = new byte[16];
        int size = await request.Body.ReadAtLeastAsync(
            body, body.Length, throwOnEndOfStream: false, request.HttpContext.RequestAborted);
        if (size == body.Length || Encoding.UTF8.GetString(body, 0, size).Trim() is not ("" or "{}" or "null"))
            return Problem.Bad("bad-body", "This route does not accept a body. Pass seconds in the query string.");
        if (seconds is < 1) return Problem.Bad("bad-seconds", "seconds must be 1 or more. Omit it to block indefinitely.");
        DateTimeOffset? until = seconds is { } length ? time.GetUtcNow().AddSeconds(length) : null;
        return TypedResults.Ok(await grains.GetPeer(peer).Block(until));
    }

    private static Task<IResult> UnblockAsync(string peer, GatewayChains chains, IGrainFactory grains) =>
        ChangeAsync(peer, chains, grains, static p => p.Unblock());

    private static Task<IResult> ProtectAsync(string peer, GatewayChains chains, IGrainFactory grains) =>
        ChangeAsync(peer, chains, grains, static p => p.Protect(true));

    private static Task<IResult> UnprotectAsync(string peer, GatewayChains chains, IGrainFactory grains) =>
        ChangeAsync(peer, chains, grains, static p => p.Protect(false));

    private static async Task<IResult> ChangeAsync(
        string peer, GatewayChains chains, IGrainFactory grains, Func<IPeerGrain, Task<PeerReport>> change) =>
        await IsKnownAsync(peer, chains, grains) ? TypedResults.Ok(await change(grains.GetPeer(peer))) : NoPeer(peer);

    private static Task<bool> IsKnownAsync(string peer, GatewayChains chains, IGrainFactory grains) =>
        IsKnownAsync(peer, chains.All.Select(static c => c.ChainId), grains);

    /// <summary>
    /// Returns whether one of the chains or the cluster blocklist contains a peer. Other peers cannot be read or changed, so that
    /// arbitrary IDs do not activate grains.
    /// </summary>
    public static async Task<bool> IsKnownAsync(string peer, IEnumerable<ulong> chains, IGrainFactory grains)
    {
        if (!PeerAddress.IsName(peer)) return false;
        foreach (ulong chain in chains)
        {
            if ((await grains.GetChain(chain).GetReport()).SourceIds.Contains(peer)) return true;
        }

        return (await grains.GetCluster().List()).Entries.Any(e => e.IsPeer && e.Subject == peer);
    }

    private static IResult NoPeer(string peer) =>
        Problem.NotFound("no-such-peer", $"Peer '{CallerText.Short(peer)}' not found on any chain or in the blocklist.");
}
