using System.ComponentModel.DataAnnotations;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Chains and their anchors.</summary>
internal static class ChainEndpoints
{
    private const int AnchorsShown = 100;
    private const int RunsShown = 1_000;

    /// <summary>Zero-pads heights so that they sort numerically as strings.</summary>
    private const string AnchorKey = "D20";
    private const int AnchorKeyLength = 20;

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/chains").WithTags("chains");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<ChainJson>>().WithProblems(400)
            .WithName("listChains").WithSummary("Lists the chains with their heads.");
        group.MapGet("/{chain}", ShowAsync).RequireAuthorization(Policies.Read).Produces<ChainDetailJson>().WithProblems(404)
            .WithName("showChain").WithSummary("Returns a chain's heads, anchors, stored runs, sources, ranges and peers.");
        group.MapGet("/{chain}/anchors", ListAnchorsAsync).RequireAuthorization(Policies.Read)
            .Produces<PageJson<AnchorJson>>().WithProblems(400, 404)
            .WithName("listAnchors").WithSummary("Lists a chain's anchors (trusted blocks), highest first.");
        group.MapPost("/{chain}/anchors", PostAnchorAsync)
            .RequireAuthorization(Policies.Admin).AddEndpointFilter<IdempotencyFilter>()
            .Produces<AnchorJson>(StatusCodes.Status201Created).WithProblems(400, 404, 409, 422)
            .WithName("postAnchor").WithSummary("Adds a trusted block. The default rank is 'configured'.");
        group.MapDelete("/{chain}/anchors/{number}", WithdrawAnchorAsync).RequireAuthorization(Policies.Admin)
            .Produces(StatusCodes.Status204NoContent).WithProblems(400, 404, 409)
            .WithName("withdrawAnchor").WithSummary("Withdraws the anchor at a height. No block is deleted.")
            .WithDescription(
                "Blocks lose the rank that the anchor gave them, unless they are finalized. "
                    + "A range for which OpSync selected the anchor continues with another, if there is one. "
                    + "The anchor's other ranges end as anchorMismatch.");
    }

    /// <summary>Lists chains in configuration order. Returns all of them unless a limit is given.</summary>
    private static async Task<IResult> ListAsync(string? cursor, int? limit, GatewayChains chains, ChainViewCache views)
    {
        GatewayChain[] all = [.. chains.All];
        int first = cursor is null ? 0 : Array.FindIndex(all, c => c.Name == cursor) + 1;
        int count = limit ?? int.MaxValue;
        if (count < 1) return Problem.Bad("bad-limit", "limit must be a whole number, 1 or more.");
        if (cursor is not null && first == 0)
        {
            return Problem.Bad(
                "bad-cursor", $"cursor must be the 'next' value of the previous page, not '{CallerText.Short(cursor)}'.");
        }

        GatewayChain[] shown = [.. all.Skip(first).Take(count)];
        return TypedResults.Ok(
            new PageJson<ChainJson>(await views.ListAsync(shown), first + shown.Length < all.Length ? shown[^1].Name : null));
    }

    private static async Task<IResult> ShowAsync(string chain, GatewayChains chains, ChainViewCache views, HeadsReportCache heads)
    {
        if (chains.Find(chain) is not { } found) return NoChain(chain);
        ChainView view = await views.GetAsync(found);
        return TypedResults.Ok(new ChainDetailJson
        {
            Chain = view.Chain,
            Genesis = found.Spec.Genesis,
            Anchors = [.. view.Report.Anchors.Take(AnchorsShown).Select(Json.JsonMapper.Anchor)],
            Islands = [.. view.Runs.TakeLast(RunsShown).Select(Json.JsonMapper.Run)],
            IslandCount = view.Runs.Length,
            Sources = view.Chain.Sources ?? await NameSourcesAsync(found, heads),
            Reorganisations = [.. (view.Heads?.Reorganisations ?? []).Select(r => Json.JsonMapper.Reorg(found.Name, r))],
            OpenRanges = [.. view.Report.RangeIds.Select(r => RangeName.Format(found.ChainId, r))],
            Peers = view.Report.PeerIds,
            UsablePeers = view.Report.UsablePeerIds,
        });
    }

    /// <summary>Lists the gateway's configured trusted sources for a chain that is not polling any yet.</summary>
    private static async Task<SourceJson[]> NameSourcesAsync(GatewayChain chain, HeadsReportCache heads)
    {
        if (chain.Sources is []) return [];
        string? problem = (await heads.FindSourceAsync(chain.ChainId)).Problem;
        return [.. chain.Sources.Select(s => new SourceJson
        {
            Kind = EnumText<SourceKind>.Of(s.Kind ?? SourceKind.OpNode), Host = s.Url.Authority, Problem = problem,
        })];
    }

    private static async Task<IResult> ListAnchorsAsync(
        string chain, string? cursor, [Range(1, Paging.LimitMax)] int? limit, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return NoChain(chain);
        ChainReport report = await grains.GetChain(found.ChainId).GetReport();
        return await Paging.PageAsync(
            report.Anchors, a => a.Block.Number.ToString(AnchorKey, CultureInfo.InvariantCulture),
            static k => k.Length == AnchorKeyLength && ulong.TryParse(k, NumberStyles.None, CultureInfo.InvariantCulture, out _),
            cursor, limit,
            a => Task.FromResult<AnchorJson?>(Json.JsonMapper.Anchor(a)));
    }

    private static async Task<IResult> PostAnchorAsync(string chain, AnchorJson body, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return NoChain(chain);
        if (!Hash32.TryParse(body.Hash, out Hash32 hash)) return Problem.Bad("bad-hash", "hash must be 0x and 64 hex digits.");
        if (body.Number >= long.MaxValue)
            return Problem.Bad("bad-number", $"number {body.Number} exceeds the maximum block height.");
        if (Json.JsonMapper.Rank(body.Rank) is not { } rank || rank == TrustRank.Caller)
        {
            return Problem.Bad("bad-rank", "rank must be signed, configured, safe or finalized.");
        }

        BlockId block = new(body.Number, hash);
        if (FindGenesisFault(found, block) is { } fault) return fault;
        AnchorPostResult posted = await grains.GetChain(found.ChainId).PostAnchor(new Anchor(block, rank));
        if (posted.Accepted)
            return TypedResults.Created($"/v1/chains/{found.ChainId}/anchors", body with { Hash = hash.ToString() });
        if (posted.HeightProblem is { } early) return Problem.Refused("anchor-refused", early);
        return posted.Conflict is { } other
            ? Problem.Conflict(
                "anchor-conflict",
                $"Another block is trusted at height {body.Number}, with an equal or higher rank: {other}. "
                    + "Check that the number and the hash are of the same block of this chain.")
            : Problem.Refused(
                "anchors-full", "The anchor limit is reached, and all existing anchors outrank this one or are above it.");
    }

    private static async Task<IResult> WithdrawAnchorAsync(string chain, ulong number, GatewayChains chains, IGrainFactory grains)
    {
        if (chains.Find(chain) is not { } found) return NoChain(chain);
        return await grains.GetChainStore(found.ChainId).WithdrawAnchor(number) switch
        {
            AnchorWithdrawalResult.Withdrawn => TypedResults.NoContent(),
            AnchorWithdrawalResult.NotFound => Problem.NotFound("no-such-anchor", $"No anchor found at height {number}."),
            AnchorWithdrawalResult.SourceHead => Problem.Conflict(
                "anchor-retained",
                $"Cannot withdraw the anchor {number}, because it is a head of the trusted source. Check chains[].source."),
            AnchorWithdrawalResult.Configured => Problem.Conflict(
                "anchor-retained",
                $"Cannot withdraw the anchor {number}, because the configuration lists it. Remove it from chains[].anchors, and "
                    + "then withdraw it."),
        };
    }

    /// <summary>Returns an error if a block is incompatible with the chain's genesis, otherwise null.</summary>
    public static IResult? FindGenesisFault(GatewayChain chain, BlockId block)
    {
        BlockId genesis = chain.Spec.Genesis;
        if (block.Number < genesis.Number)
            return Problem.Bad("bad-number", $"Block {block.Number} is below the genesis block {genesis.Number}.");
        return block.Number == genesis.Number && block != genesis
            ? Problem.Conflict("anchor-conflict", $"The genesis block {genesis.Number} of this chain is {genesis.Hash}.")
            : null;
    }

    public static IResult NoChain(string chain) =>
        Problem.NotFound(
            "no-such-chain",
            $"Chain '{CallerText.Short(chain)}' is not configured here, or failed to load; GET /v1/chains lists those that run.");
}
