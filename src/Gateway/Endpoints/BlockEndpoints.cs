using System.ComponentModel.DataAnnotations;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Stored blocks, one at a time or as a download.</summary>
internal static class BlockEndpoints
{
    private const string CallerRankAdvice = "If a complete range has it and its visibleToAll is false, read it with range=ID. "
        + "To make it visible to all, post that range with an admin token and an anchor.";

    private static readonly string[] BlockTypes = [BlockFormats.Wire, BlockFormats.Json, BlockFormats.Header];
    private static readonly string[] StreamTypes = [BlockFormats.Archive, BlockFormats.Lines];

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/chains/{chain}/blocks").WithTags("blocks");
        group.MapGet("/{block}", ShowAsync).RequireAuthorization(Policies.Read)
            .Produces(200, contentType: BlockFormats.Ssz, additionalContentTypes: BlockTypes)
            .Produces(StatusCodes.Status304NotModified).WithProblems(400, 404, 406, 409, 503)
            .WithName("showBlock")
            .WithSummary("Returns a block by height or hash, in the format selected by Accept or 'format'.")
            .WithDescription("With range=ID, reads from that range: 503 while it is running, and 404 once the block is pruned.");
        group.MapGet("", DownloadAsync).RequireAuthorization(Policies.Read).WithMetadata(new DisableRequestTimeoutAttribute())
            .Produces(200, contentType: BlockFormats.SszStream, additionalContentTypes: StreamTypes)
            .WithProblems(400, 404, 406, 409, 410, 503)
            .WithName("streamBlocks")
            .WithSummary("Downloads stored blocks in ascending order from 'from' to 'to'.")
            .WithDescription(
                "A response with 'to' or range=ID has every requested block, or it fails: with an error status, or by an "
                    + "aborted connection. "
                    + "To read a posted range, poll it until its state is complete, and pass range=ID before its readableUntil. "
                    + "404: a requested block is not stored. "
                    + "409: the range is paused, has failed, or conflicts with stored blocks. "
                    + "410: its blocks were pruned or reorged out, so post it again. 503: retry. "
                    + "After an aborted connection, discard the blocks and repeat the request: they may have been reorged out. "
                    + "With format=json or format=header, each block is one line of JSON. "
                    + "Without range=ID, a download omits blocks that only a range's own anchor verifies. "
                    + "Without 'to', it ends at the first missing block. "
                    + "'follow' must be false or absent. To follow the chain, or to resume, use /v1/chains/{chain}/stream.");
    }

    private static async Task<IResult> ShowAsync(
        string chain, string block, [AllowedValues("ssz", "wire", "json", "header")] string? format,
        string? range, HttpContext context, GatewayChains chains, IGrainFactory grains,
        PayloadSource payloads, BlockLoader loader, OnDemandBlocks onDemand)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (BlockFormats.Of(context.Request, format, stream: false) is not { } blockFormat) return UnsupportedFormat(format);
        IBlockReaderGrain reader = grains.GetReader(found.ChainId);
        Func<Task<ServedBlock?>> read;
        bool byHash = block.StartsWith("0x", StringComparison.Ordinal);
        if (byHash)
        {
            if (!Hash32.TryParse(block, out Hash32 hash))
                return Problem.Bad("bad-block", "Invalid block. Expected a hash (0x and 64 hex digits) or a decimal height.");
            if (range is not null) return Problem.Bad("bad-block", "A block of a range must be specified by its height.");

            await onDemand.FetchAsync(found.Spec, hash);

            // Do not serve non-canonical blocks, or blocks trusted only by a caller, by hash either.
            read = async () => await payloads.GetByHashAsync(found.ChainId, hash) is { } one
                && await reader.GetRank(one.Block) is not null ? one : null;
        }
        else
        {
            if (!ulong.TryParse(block, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number))
                return Problem.Bad("bad-block", "Invalid block. Expected a decimal height or a hash.");
            BlockPageQuery query = new(number, number, 1, int.MaxValue);
            if (range is not null)
            {
                if (await RangeEndpoints.FindAsync(range, chains, grains) is not { } owner || owner.ChainId != found.ChainId)
                    return RangeEndpoints.NoRange(range);
                if (number < owner.First || number > owner.Last)
                    return Problem.Bad("bad-block", $"The range is from {owner.First} to {owner.Last}.");
                if (!IsReadable(owner)) return NotProven(owner);
                query = query.Within(owner);
            }

            await onDemand.FetchAsync(found.Spec, number);
            read = async () => await payloads.ReadAsync(found.ChainId, query) is [{ } one] ? one : null;
        }

        using BlockLoader.Loaded? loaded = await loader.LoadAsync(Caller.Of(context), blockFormat, read, context.RequestAborted);
        if (loaded is null) return Busy();
        if (loaded.Block is not { } stored)
        {
            string advice = range is null ? $" {CallerRankAdvice}" : "";
            return Problem.NotFound("no-such-block", $"Block {block} is not stored; post a range that has it.{advice}");
        }

        return await SendAsync(context, found, stored, blockFormat, byHash);
    }

    private static async Task<IResult> SendAsync(
        HttpContext context, GatewayChain chain, ServedBlock stored, BlockFormat blockFormat, bool byHash)
    {
        string tag = TagOf(stored.Block.Hash, blockFormat);
        HttpResponse response = context.Response;
        response.Headers.ETag = tag;
        response.Headers.CacheControl = byHash ? "private, max-age=31536000, immutable" : "private, no-cache";
        response.Headers.Vary = "Accept";
        response.Headers["OpSync-Block-Number"] = stored.Block.Number.ToString(CultureInfo.InvariantCulture);
        response.Headers["OpSync-Block-Hash"] = stored.Block.Hash.ToString();
        if (IsKnown(context, tag)) return TypedResults.StatusCode(StatusCodes.Status304NotModified);

        response.ContentType = BlockFormats.TypeOf(blockFormat);
        if (blockFormat is BlockFormat.Ssz or BlockFormat.Wire)
            response.ContentLength = BlockFormatWriter.SentBytesMax(stored, blockFormat);
        if (HttpMethods.IsHead(context.Request.Method)) return TypedResults.Empty;
        BlockFormatWriter.Write(response.BodyWriter, chain.Spec, stored, blockFormat);
        await response.BodyWriter.FlushAsync(context.RequestAborted);
        return TypedResults.Empty;
    }

    private static async Task<IResult> DownloadAsync(
        string chain, ulong from, ulong? to, bool? follow, [AllowedValues("ssz", "wire", "json", "header")] string? format,
        string? range, HttpContext context, GatewayChains chains, IGrainFactory grains,
        BlockDownload download, PayloadSource payloads, BlockLoader loader, OnDemandBlocks onDemand)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (BlockFormats.Of(context.Request, format, stream: true) is not { } blockFormat) return UnsupportedFormat(format);
        // It would otherwise default to 0.
        if (context.Request.Query["from"].ToString().Length == 0) return Problem.Bad("bad-range", "from is missing.");
        if (from >= long.MaxValue) return Problem.Bad("bad-range", $"from {from} exceeds the maximum block height.");
        if (to < from) return Problem.Bad("bad-range", $"from {from} is above to {to}.");
        if (follow == true) return CannotFollow(found, from, to, blockFormat);
        await onDemand.FetchAsync(found.Spec, from);
        RangeReport? completed = null;
        ulong? last = to > long.MaxValue ? long.MaxValue : to;
        if (range is not null)
        {
            if (await RangeEndpoints.FindAsync(range, chains, grains) is not { } owner || owner.ChainId != found.ChainId)
                return RangeEndpoints.NoRange(range);
            if (to > owner.Last) return Problem.Bad("bad-range", $"to {to} is above the range, which ends at {owner.Last}.");
            if (await FindRangeFaultAsync(owner, from, context, payloads, loader) is { } fault) return fault;
            last ??= owner.Last;
            completed = owner;
        }
        else if (await FindMissingAsync(grains.GetReader(found.ChainId), from, last ?? from) is { } missing)
        {
            // An empty or short response would suggest that the other blocks do not exist.
            return NotStored(found, missing, from);
        }

        if (HttpMethods.IsHead(context.Request.Method))
        {
            context.Response.ContentType = BlockFormats.StreamTypeOf(blockFormat);
            return TypedResults.Empty;
        }

        return await download.RunAsync(context, new BlockDownloadQuery(found, from, last, blockFormat, completed));
    }

    private static IResult CannotFollow(GatewayChain chain, ulong from, ulong? to, BlockFormat format)
    {
        string end = to is null ? "" : $"&to={to}";
        string streamFormat = format switch { BlockFormat.Json => "json", BlockFormat.Header => "header", _ => "ssz" };
        return Problem.Bad(
            "bad-follow",
            $"A download cannot follow the chain. Use /v1/chains/{chain.Name}/stream?from={from}{end}&format={streamFormat}, "
                + "which waits for blocks and reports reorgs. To download stored blocks or a range, omit follow=true.");
    }

    private static IResult NotStored(GatewayChain chain, ulong missing, ulong from) => Problem.NotFound(
        "no-such-block",
        $"Block {missing} is not stored. Use /v1/chains/{chain.Name}/stream?from={from}, which fetches missing blocks and "
            + $"waits for new ones. {CallerRankAdvice}");

    /// <summary>Returns the lowest of the heights that is not stored, or null.</summary>
    private static async Task<ulong?> FindMissingAsync(IBlockReaderGrain reader, ulong first, ulong last)
    {
        BlockRunList stored = await reader.GetRuns(new BlockRange(first, last));
        if (stored.Runs is not [var run, ..] || run.Range.First > first) return first;
        return run.Range.Last < last ? run.Range.Last + 1 : null;
    }

    /// <summary>Returns the reason why a range cannot be downloaded from a height, or null.</summary>
    private static async Task<IResult?> FindRangeFaultAsync(
        RangeReport range, ulong from, HttpContext context, PayloadSource payloads, BlockLoader loader)
    {
        if (from < range.First) return Problem.Bad("bad-range", $"The range begins at {range.First}.");
        if (from > range.Last + 1) return Problem.Bad("bad-range", $"The range ends at {range.Last}.");
        if (!IsReadable(range)) return NotProven(range);
        if (from > range.Last) return null;   // the download is empty, so nothing is missing

        // The status may be seconds old, and pruning may have left the range's upper part.
        BlockPageQuery first = new BlockPageQuery(from, from, 1, 1).Within(range);
        using BlockLoader.Loaded? loaded = await loader.LoadAsync(
            Caller.Of(context), BlockFormat.Wire,
            async () => await payloads.ReadAsync(range.ChainId, first) is [{ } one] ? one : null,
            context.RequestAborted);
        if (loaded is null) return Busy();
        if (loaded.Block is not null) return null;
        return Problem.Of(
            StatusCodes.Status410Gone, "range-pruned",
            $"Block {from} of the range was pruned or reorged out. Post the range again to fetch it.");
    }

    private static IResult Busy() =>
        Problem.Of(StatusCodes.Status503ServiceUnavailable, "busy", "Too many concurrent block reads; try again.");

    private static bool IsReadable(RangeReport range) => range.IsProven || range.IsPruned;

    /// <summary>Builds the ETag from hash and format, since each format is a separate representation.</summary>
    private static string TagOf(Hash32 hash, BlockFormat form) => $"\"{hash}-{(int)form}\"";

    private static bool IsKnown(HttpContext context, string tag) =>
        context.Request.Headers.IfNoneMatch.Any(
            v => v is not null && (v.Contains(tag, StringComparison.Ordinal) || v.Trim() == "*"));

    private static IResult UnsupportedFormat(string? format) => format is null
        ? Problem.Of(
            StatusCodes.Status406NotAcceptable, "not-acceptable",
            $"Supported types for blocks: {BlockFormats.Ssz}, {string.Join(", ", BlockTypes)}; "
                + $"for streams: {BlockFormats.SszStream}, {string.Join(", ", StreamTypes)}.")
        : Problem.Bad("bad-format", $"format must be {BlockFormats.Names}.");

    private static IResult NotProven(RangeReport range) => range.State == RangeState.Running
        ? Problem.Deferred("range-not-complete", "The range is still running. Its blocks are readable once it is complete.")
        : Problem.Conflict(
            "range-not-complete",
            "Only a complete range without hash conflicts is readable. Check its state, and post it again if it was canceled.");
}
