using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Ranges;
using OpSync.Gateway.Json;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Routes for submitting block ranges and tracking their progress.</summary>
internal static class RangeEndpoints
{
    /// <summary>A caller's own anchor must also work without the trusted sources, so they may delay it only briefly.</summary>
    private static readonly TimeSpan ConfirmationTimeout = TimeSpan.FromSeconds(3);

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/ranges").WithTags("ranges");
        group.MapPost("", PostAsync).RequireAuthorization(Policies.Sync).AddEndpointFilter<IdempotencyFilter>()
            .Produces<RangeReport>(StatusCodes.Status202Accepted).WithProblems(400, 404, 409, 422, 503)
            .WithName("postRange")
            .WithSummary("Fetches a range of blocks. Posting the same range again returns the existing job.")
            .WithDescription(
                "Poll the returned id until its state is complete, then stream its blocks with range=ID. Retry after a 503. "
                    + "Each token that posts an open range becomes one of its owners, and the range has their highest priority. "
                    + "Posting it again updates that owner's priority and the preferred peer, if the request specifies them. "
                    + "Two ranges are the same if chain, heights, anchor, lower link and deadline are equal. "
                    + "The deadline is included so that one caller's deadline does not end another caller's range. "
                    + "Overlapping ranges share their downloads. "
                    + "If a finalized range has no anchor, a trusted source on OpSync's chain supplies one. "
                    + "While none can, the response is 503 with the code no-anchor-yet. "
                    + "Give an urgent range an anchor at 'last', or it may first have to link up to 8,192 blocks above it.");
        group.MapGet("", ListAsync).RequireAuthorization(Policies.Read).Produces<PageJson<RangeReport>>().WithProblems(400, 404)
            .WithName("listRanges").WithSummary("Lists open and recently ended ranges, newest first.")
            .WithDescription("By default, lists the ranges that users requested. With own=true, lists the open automatic ranges, "
                + "which backfill gaps and bring nodes to the tip.");
        group.MapGet("/{id}", ShowAsync).RequireAuthorization(Policies.Read).Produces<RangeReport>().WithProblems(404, 503)
            .WithName("showRange").WithSummary("Returns a range's progress and, if it is stalled, the reason.")
            .WithDescription(
                "Poll while the state is running or paused, and retry after a 503. "
                    + "If it is complete and 'stall' is null, stream the blocks with range=ID before readableUntil. "
                    + "Any other state is a final failure.");
        group.MapDelete("/{id}", CancelAsync).RequireAuthorization(Policies.Sync)
            .Produces<RangeReport>().WithProblems(403, 404, 409, 503)
            .WithName("cancelRange").WithSummary("Cancels a range, or withdraws from a shared one. Stored blocks are kept.")
            .WithDescription(
                "The owners are the token names that posted the range. One of several owners only withdraws, and the range "
                    + "continues: 'outcome' is then withdrawn, and otherwise ended. "
                    + "With force=true, an administrator ends it for all owners. "
                    + "Canceling a range that has failed ends its incident. "
                    + "403: the caller is neither an owner nor an administrator, used force without being an administrator, "
                    + "or is the last owner of a range that an administrator has paused. "
                    + "409 range-shared: an administrator who is no owner needs force=true, because there are several. "
                    + "409 range-ended: it has already ended, possibly by an earlier attempt that returned 503.");
        group.MapPost("/{id}/pause", PauseAsync).RequireAuthorization(Policies.Sync)
            .Produces<RangeReport>().WithProblems(403, 404, 409, 503)
            .WithName("pauseRange").WithSummary("Pauses a range. Other ranges that need its heights take them over.")
            .WithDescription(
                "Only an owner or an administrator can pause a range; other callers get 403. With several owners, the response "
                    + "is 409 with the code range-shared, unless an administrator passes force=true.");
        group.MapPost("/{id}/resume", ResumeAsync).RequireAuthorization(Policies.Sync)
            .Produces<RangeReport>().WithProblems(403, 404, 409, 503)
            .WithName("resumeRange").WithSummary("Resumes a paused range.")
            .WithDescription(
                "Only an owner or an administrator can resume a range, and only an administrator can lift an administrator's "
                    + "pause. Other callers get 403.");
    }

    private static async Task<IResult> PostAsync(
        RangePostJson body, HttpContext context, GatewayChains chains, IGrainFactory grains, CallerMetrics metrics,
        TimeProvider time)
    {
        if (chains.Find(body.Chain) is not { } chain) return ChainEndpoints.NoChain(body.Chain);
        if (body.First > body.Last) return Problem.Bad("bad-range", $"first {body.First} is above last {body.Last}.");
        if (body.First >= long.MaxValue) return Problem.Bad("bad-range", $"first {body.First} exceeds the maximum block height.");
        if (body.Last >= long.MaxValue) return Problem.Bad("bad-range", $"last {body.Last} exceeds the maximum block height.");
        if (body.First < chain.Spec.Genesis.Number)
            return Problem.Bad("bad-range", $"first {body.First} is below the genesis block {chain.Spec.Genesis.Number}.");
        if (body.Deadline <= time.GetUtcNow())
            return Problem.Bad("bad-deadline", $"deadline {body.Deadline:O} has already passed.");
        if (Math.Abs((long)(body.Priority ?? 0)) > RangePostJson.PriorityMax)
        {
            return Problem.Bad(
                "bad-priority", $"priority must be from -{RangePostJson.PriorityMax} to {RangePostJson.PriorityMax}.");
        }

        if (!TryRead(body.Anchor, out BlockId? anchor))
            return Problem.Bad("bad-hash", "anchor.hash must be 0x and 64 hex digits.");
        if (!TryRead(body.LowerLink, out BlockId? lowerLink))
            return Problem.Bad("bad-hash", "lowerLink.hash must be 0x and 64 hex digits.");

        if (body.PreferredPeer is { } peer && !PeerAddress.IsName(peer))
            return Problem.Bad("bad-peer", "preferredPeer must be a base58 peer id or the name of an endpoint.");

        if (anchor is { } given && ChainEndpoints.FindGenesisFault(chain, given) is { } fault) return fault;

        // Blocks verified by an administrator's anchor are visible to all callers. Other callers' blocks are visible only through
        // this range.
        TrustRank rank = Caller.May(context.User, Policies.Admin) ? TrustRank.Configured : TrustRank.Caller;
        RangePost post = new(
            body.First, body.Last ?? RangePost.ToHead, anchor, rank, lowerLink, body.Priority ?? 0, body.PreferredPeer,
            body.Deadline, AnyPriority: body.Priority is null)
        {
            Caller = Caller.NameOf(context),
            IsAdministrator = rank == TrustRank.Configured,
            IsConfirmed = rank == TrustRank.Caller && anchor is { } own && await ConfirmAsync(chain.ChainId, own, grains, time),
        };
        return await OpenAsync(chain.ChainId, post, grains, metrics);
    }

    /// <summary>Returns true if a trusted source has finalized a caller's anchor.</summary>
    private static async Task<bool> ConfirmAsync(ulong chainId, BlockId anchor, IGrainFactory grains, TimeProvider time)
    {
        try
        {
            Task<SourceAnchorResult> finding = grains.GetHeads(chainId).FindAnchor(anchor.Number);
            return (await finding.WaitAsync(ConfirmationTimeout, time)).Block == anchor;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            return false;   // if that leaves a conflict, the range's status advises to post it again
        }
    }

    /// <summary>Posts a range, with an anchor from a trusted source if it has no other.</summary>
    /// <remarks>The chain grain cannot request that anchor, because the head grain, which has the sources, awaits it.</remarks>
    private static async Task<IResult> OpenAsync(ulong chainId, RangePost post, IGrainFactory grains, CallerMetrics metrics)
    {
        RangePostResult posted = await grains.GetChain(chainId).PostRange(post);
        if (posted.LacksAnchor)
        {
            SourceAnchorResult found = await grains.GetHeads(chainId).FindAnchor(post.Last);
            if (found.Block is not { } anchor) return NoAnchor(post.Last, posted, found);

            // The response of one source must not reach clients or penalize peers, even if an administrator posted the range.
            posted = await grains.GetChain(chainId).PostRange(
                post with { Anchor = anchor, AnchorRank = TrustRank.Caller, IsConfirmed = true });
        }

        if (posted.RangeId is not { } id)
        {
            if (posted.IsTemporary) metrics.Tokens.Of(post.Caller ?? "").CountRefusal();
            bool lacksHead = post.Last == RangePost.ToHead && (await grains.GetHeads(chainId).GetReport()).AwaitsUnsafeHead;
            return Problem.Refused("range-refused", posted.Refusal ?? "The range was refused.", posted.IsTemporary || lacksHead);
        }

        RangeReport report = await grains.GetRange(chainId, id).GetReport();
        return TypedResults.Accepted($"/v1/ranges/{RangeName.Format(chainId, id)}", report);
    }

    private static IResult NoAnchor(ulong last, RangePostResult posted, SourceAnchorResult found)
    {
        string hash = $"the hash of block {last} from a node that you trust: "
            + $"\"anchor\": {{\"number\": {last}, \"hash\": \"0x...\"}}, or --anchor {last}:HASH.";
        if (!found.IsTemporary) return Problem.Refused("range-refused", $"{posted.Refusal} {found.Problem} Pass {hash}");
        return Problem.Deferred("no-anchor-yet", $"The range has no anchor. {found.Problem} Try again later, or pass {hash}");
    }

    private static async Task<IResult> ListAsync(
        string? chain, [AllowedValues("open", "ended")] string? state, string? cursor, [Range(1, Paging.LimitMax)] int? limit,
        bool? own, GatewayChains chains, IGrainFactory grains, GrainReportReader reports)
    {
        if (state is not (null or "open" or "ended")) return Problem.Bad("bad-state", "state must be open or ended.");
        if (chain is not null && chains.Find(chain) is null) return ChainEndpoints.NoChain(chain);
        List<(ulong ChainId, string RangeId)> all = [];
        foreach (GatewayChain one in chain is null ? chains.All : [chains.Find(chain)!])
        {
            ChainReport report = await grains.GetChain(one.ChainId).GetReport();
            string[] open = own == true ? report.InternalRangeIds : report.RangeIds;
            if (state != "ended") all.AddRange(open.Select(r => (one.ChainId, r)));
            if (state != "open" && own != true) all.AddRange(report.EndedRangeIds.Select(r => (one.ChainId, r)));
        }

        return await Paging.PageAsync(
            all, r => r.RangeId + r.ChainId, RangeName.IsSortKey, cursor, limit,
            async r => await reports.OfRangeAsync(r.ChainId, r.RangeId));
    }

    private static async Task<IResult> ShowAsync(string id, GatewayChains chains, IGrainFactory grains) =>
        await FindAsync(id, chains, grains) is { } report ? TypedResults.Ok(report) : NoRange(id);

    private static Task<IResult> CancelAsync(
        string id, bool? force, HttpContext context, GatewayChains chains, IGrainFactory grains) =>
        ChangeAsync(id, RangeAction.Cancel, force ?? false, context, chains, grains);

    private static Task<IResult> PauseAsync(
        string id, bool? force, HttpContext context, GatewayChains chains, IGrainFactory grains) =>
        ChangeAsync(id, RangeAction.Pause, force ?? false, context, chains, grains);

    private static Task<IResult> ResumeAsync(string id, HttpContext context, GatewayChains chains, IGrainFactory grains) =>
        ChangeAsync(id, RangeAction.Resume, isForced: false, context, chains, grains);

    private static async Task<IResult> ChangeAsync(
        string id, RangeAction action, bool isForced, HttpContext context, GatewayChains chains, IGrainFactory grains)
    {
        if (await FindAsync(id, chains, grains) is not { } before) return NoRange(id);
        RangeCommand command =
            new(before.RangeId, action, Caller.NameOf(context), Caller.May(context.User, Policies.Admin), isForced);
        RangeCommandResult result = await grains.GetChain(before.ChainId).ExecuteRangeCommand(command);
        RangeReport after = await grains.GetRange(before.ChainId, before.RangeId).GetReport();
        return result switch
        {
            RangeCommandResult.Forbidden => Problem.Of(StatusCodes.Status403Forbidden, "forbidden", ExplainForbidden(command)),
            RangeCommandResult.PausedByAdministrator => Problem.Of(
                StatusCodes.Status403Forbidden, "forbidden",
                $"Cannot {VerbOf(command)} the range, because an administrator has paused it. "
                    + $"Ask an administrator to {VerbOf(command)} it."),
            RangeCommandResult.Shared => Problem.Conflict("range-shared", ExplainShared(command)),
            RangeCommandResult.Ended =>
                Problem.Conflict("range-ended", $"The range has ended: {EnumText<RangeState>.Of(after.State)}."),
            _ when action != RangeAction.Cancel => TypedResults.Ok(after),

            // The state decides, because the range may have ended since the withdrawal.
            _ => TypedResults.Ok(
                after with { Outcome = after.State >= RangeState.Complete ? CancelOutcomes.Ended : CancelOutcomes.Withdrawn }),
        };
    }

    private static string ExplainForbidden(RangeCommand command) => command.IsForced
        ? "Stopping a range for all its owners needs a token with the scope admin."
        : $"Cannot {VerbOf(command)} the range, because this caller is not one of its owners. "
            + "Use the token that posted it, or one with the scope admin.";

    private static string ExplainShared(RangeCommand command) =>
        $"Cannot {VerbOf(command)} the range, because it has several owners. " + (command.IsAdministrator
            ? $"To {VerbOf(command)} it for all of them, pass force=true, or --force."
            : "You can withdraw by canceling it, and it then continues for the others.");

    private static string VerbOf(RangeCommand command) => command.Action.ToString().ToLowerInvariant();

    public static async Task<RangeReport?> FindAsync(string id, GatewayChains chains, IGrainFactory grains)
    {
        if (!RangeName.TryParse(id, out ulong chainId, out string? rangeId) || chains.Find(chainId) is null) return null;
        RangeReport report = await grains.GetRange(chainId, rangeId).GetReport();
        return report.State == RangeState.Unknown ? null : report;
    }

    public static IResult NoRange(string id) => Problem.NotFound("no-such-range", $"Range '{CallerText.Short(id)}' not found.");

    private static bool TryRead(BlockIdJson? json, out BlockId? block)
    {
        block = null;
        if (json is null) return true;
        if (!Hash32.TryParse(json.Hash, out Hash32 hash)) return false;
        block = new BlockId(json.Number, hash);
        return true;
    }
}
