using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming.Rules;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for sync targets: blocks up to which a chain is to be completed.</summary>
internal static class TargetEndpoints
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/chains/{chain}/targets").WithTags("targets");
        group.MapPost("", PostAsync).RequireAuthorization(Policies.Sync).AddEndpointFilter<IdempotencyFilter>()
            .Produces<TargetJson>(StatusCodes.Status202Accepted).WithProblems(400, 403, 404, 422, 503)
            .WithName("postTarget").WithSummary(
                "Syncs the chain up to a block: one of its heads, or a hash that an administrator trusts.");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<TargetJson>>().WithProblems(404)
            .WithName("listTargets").WithSummary("Lists open and recently ended targets, newest first.");
        group.MapGet("/{hash}", ShowAsync).RequireAuthorization(Policies.Read).Produces<TargetJson>().WithProblems(404)
            .WithName("showTarget").WithSummary("Returns the progress of a sync to a block, and the sources that were queried.");
    }

    private static async Task<IResult> PostAsync(
        string chain, TargetPostJson body, HttpContext context, GatewayChains chains, IGrainFactory grains, TimeProvider time)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (body.Source is { } source && !PeerAddress.IsName(source))
            return Problem.Bad("bad-peer", "source must be a base58 peer id or the name of an endpoint.");
        if (body.Deadline <= time.GetUtcNow())
            return Problem.Bad("bad-deadline", $"deadline {body.Deadline:O} has already passed.");
        if (body.Number >= long.MaxValue || body.First >= long.MaxValue)
            return Problem.Bad("bad-number", "number and first must be valid block heights.");
        if (body.First < found.Spec.Genesis.Number)
            return Problem.Bad("bad-range", $"first {body.First} is below the genesis block {found.Spec.Genesis.Number}.");
        HeadsReport heads = await grains.GetHeads(found.ChainId).GetReport();
        (TrustRank rank, Head? head) = HeightParser.ParseTag(body.To) switch
        {
            HeadTag.Safe => (TrustRank.Safe, heads.Safe),
            HeadTag.Finalized => (TrustRank.Finalized, heads.Finalized),
            HeadTag.Unsafe => (TrustRank.Signed, heads.Unsafe),
            _ => (TrustRank.Configured, null),
        };
        Hash32 hash;
        if (head is { } known)
        {
            hash = known.Id.Hash;
        }
        else if (rank != TrustRank.Configured)
        {
            return Problem.Refused(
                "no-head",
                ($"The chain has no {body.To} head yet: "
                    + $"neither a trusted source nor the signer has reported one. {heads.Text}").TrimEnd(),
                isTemporary: rank == TrustRank.Signed ? heads.AwaitsUnsafeHead : heads.Source is not null);
        }
        else if (!Hash32.TryParse(body.To, out hash))
        {
            return Problem.Bad("bad-target", $"to must be a block hash (0x and 64 hex digits), or {HeightParser.TagFormats}.");
        }
        else if (!Caller.May(context.User, Policies.Admin))
        {
            return Problem.Of(
                StatusCodes.Status403Forbidden, "forbidden",
                "Syncing to a hash makes it trusted, so it requires a token with the scope admin.");
        }

        TargetPost post = new(hash, head?.Id.Number ?? body.Number, rank, body.First, body.Source, body.Deadline)
        {
            Caller = Caller.NameOf(context),
            IsAdministrator = Caller.May(context.User, Policies.Admin),
        };
        TargetPostResult posted = await grains.GetSyncManager(found.ChainId).Post(post);
        return posted.Report is { } report
            ? TypedResults.Accepted(
                $"/v1/chains/{found.ChainId}/targets/{report.Hash}", Json.JsonMapper.Target(found.ChainId, report))
            : Problem.Refused("target-refused", posted.Refusal ?? "The target was refused.", posted.IsTemporary);
    }

    private static async Task<IResult> ListAsync(string chain, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        TargetReport[] targets = await grains.GetSyncManager(found.ChainId).List();
        return TypedResults.Ok(
            new PageJson<TargetJson>([.. targets.Select(t => Json.JsonMapper.Target(found.ChainId, t))], null));
    }

    private static async Task<IResult> ShowAsync(string chain, string hash, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        TargetReport? target = Hash32.TryParse(hash, out Hash32 wanted)
            ? Array.Find(await grains.GetSyncManager(found.ChainId).List(), t => t.Hash == wanted) : null;
        return target is null
            ? Problem.NotFound("no-such-target", $"Target '{CallerText.Short(hash)}' not found.")
            : TypedResults.Ok(Json.JsonMapper.Target(found.ChainId, target));
    }
}
