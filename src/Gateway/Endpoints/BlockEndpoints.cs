using System.ComponentModel.DataAnnotations;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Ranges;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Payloads;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>Stored blocks, one at a time or as a download.</summary>
internal static class BlockEndpoints
{
    private const string CallerRankAdvice = "If a complete range has it and its visibleToAll is false, read it with range=ID. "
        + "To make it visible to all, post that range with an admin token and an anchor.";

    private const string BoundFormats = $"{HeightParser.NumberFormats}, or {HeightParser.TagFormats}";

    private static readonly string[] BlockTypes = [BlockFormats.Wire, BlockFormats.Json, BlockFormats.Header];
    private static readonly string[] StreamTypes = [BlockFormats.Archive, BlockFormats.Lines];

    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder group = routes.MapGroup("/chains/{chain}/blocks").WithTags("blocks");
        group.MapGet("/{block}", ShowAsync).RequireAuthorization(Policies.Read)
            .Produces(200, contentType: BlockFormats.Ssz, additionalContentTypes: BlockTypes)
            .Produces(StatusCodes.Status304NotModified).WithProblems(400, 404, 406, 409, 422, 503)
            .WithName("showBlock")
            .WithSummary("Returns a block by height, tag or hash, in the format selected by Accept or 'format'.")
            .WithDescription(
                $"'block' is a hash, {BoundFormats}. "
                    + "With range=ID, reads from that range: 503 while it is running, and 404 once the block is pruned.");
        group.MapGet("", DownloadAsync).RequireAuthorization(Policies.Read).WithMetadata(new DisableRequestTimeoutAttribute())
            .Produces(200, contentType: BlockFormats.SszStream, additionalContentTypes: StreamTypes)
            .WithProblems(400, 404, 406, 409, 410, 422, 503)
            .WithName("streamBlocks")
            .WithSummary("Downloads stored blocks in ascending order from 'from' to 'to'.")
            .WithDescription(
                $"Each of 'from' and 'to' is {BoundFormats}. "
                    + "A response with 'to' or range=ID has every requested block, or it fails: with an error status, or by an "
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
        PayloadSource payloads, BlockLoader loader, OnDemandBlocks onDemand, StoredHeads heads)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (BlockFormats.Of(context.Request, format, stream: false) is not { } blockFormat) return UnsupportedFormat(format);
        bool byHash = Hash32.TryParse(block, out Hash32 hash);
        ulong? height = byHash ? null : HeightParser.ParseNumber(block);
        HeadTag? tag = HeightParser.ParseTag(block);
        if (FindBlockFault(height, isNamed: byHash || tag is not null, range) is { } invalid) return invalid;
        if (tag is not null)
        {
            (BlockId? head, IResult? fault) = await heads.FindAsync(found, tag.Value);
            if (head is null) return fault!;
            hash = head.Value.Hash;
        }

        Func<Task<ServedBlock?>> read = ReadByHashAsync;
        if (height is { } number)
        {
            BlockPageQuery query = new(number, number, 1, int.MaxValue);
            if (range is not null)
            {
                if (await RangeEndpoints.FindAsync(range, chains, grains) is not { } owner || owner.ChainId != found.ChainId)
                    return RangeEndpoints.NoRange(range);
                if (FindRangeFault(owner, number) is { } fault) return fault;
                query = query.Within(owner);
            }

            read = async () => await payloads.ReadAsync(found.ChainId, query) is [{ } one] ? one : null;
        }

        await (height is null ? onDemand.FetchAsync(found.Spec, hash) : onDemand.FetchAsync(found.Spec, height.Value));
        if (blockFormat == BlockFormat.Header) read = StoredHeaders.AddTo(read, grains.GetReader(found.ChainId));
        using BlockLoader.Loaded? loaded = await loader.LoadAsync(Caller.Of(context), blockFormat, read, context.RequestAborted);
        if (loaded is null) return Busy();
        return loaded.Block is { } stored
            ? await SendAsync(context, found, stored, blockFormat, byHash)
            : NotShown(found, block, height, blockFormat, hasRange: range is not null);

        // Do not serve non-canonical blocks, or blocks trusted only by a caller, by hash either.
        async Task<ServedBlock?> ReadByHashAsync()
        {
            if (await payloads.GetByHashAsync(found.ChainId, hash) is not { } one) return null;
            height = one.Block.Number;   // for the error
            return await grains.GetReader(found.ChainId).GetRank(one.Block) is not null ? one : null;
        }
    }

    /// <param name="isNamed">True if the block is given as a hash or a tag.</param>
    private static IResult? FindBlockFault(ulong? height, bool isNamed, string? range)
    {
        if (!isNamed && height is not < long.MaxValue)
            return Problem.Bad("bad-block", $"Invalid block. Expected a hash (0x and 64 hex digits), {BoundFormats}.");
        return range is not null && height is null
            ? Problem.Bad("bad-block", "A block of a range must be specified by its height.")
            : null;
    }

    private static IResult? FindRangeFault(RangeReport range, ulong number)
    {
        if (number < range.First || number > range.Last)
            return Problem.Bad("bad-block", $"The range is from {range.First} to {range.Last}.");
        return IsReadable(range) ? null : NotProven(range);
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
        string chain, string from, string? to, bool? follow, [AllowedValues("ssz", "wire", "json", "header")] string? format,
        string? range, HttpContext context, GatewayChains chains, IGrainFactory grains,
        BlockDownload download, PayloadSource payloads, BlockLoader loader, OnDemandBlocks onDemand, StoredHeads heads)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (BlockFormats.Of(context.Request, format, stream: true) is not { } blockFormat) return UnsupportedFormat(format);
        (ulong first, IResult? fromFault) = await ResolveAsync(nameof(from), from, found, heads);
        if (fromFault is not null) return fromFault;
        ulong? last = null;
        if (!string.IsNullOrEmpty(to))
        {
            (ulong height, IResult? toFault) = await ResolveAsync(nameof(to), to, found, heads);
            if (toFault is not null) return toFault;
            last = Math.Min(height, long.MaxValue);
        }

        if (first >= long.MaxValue) return Problem.Bad("bad-range", $"from {first} exceeds the maximum block height.");
        if (last < first) return Problem.Bad("bad-range", $"from {first} is above to {last}.");
        if (follow == true) return CannotFollow(found, first, last, blockFormat);
        await onDemand.FetchAsync(found.Spec, first);
        RangeReport? completed = null;
        if (range is not null)
        {
            if (await RangeEndpoints.FindAsync(range, chains, grains) is not { } owner || owner.ChainId != found.ChainId)
                return RangeEndpoints.NoRange(range);
            if (await FindRangeFaultAsync(owner, first, last, context, payloads, loader) is { } fault) return fault;
            last ??= owner.Last;
            completed = owner;
        }
        else if (await FindMissingAsync(grains.GetReader(found.ChainId), first, last ?? first) is { } missing)
        {
            // An empty or short response would suggest that the other blocks do not exist.
            return NotStored(found, $"{missing}", first, last, blockFormat);
        }

        if (HttpMethods.IsHead(context.Request.Method))
        {
            context.Response.ContentType = BlockFormats.StreamTypeOf(blockFormat);
            return TypedResults.Empty;
        }

        return await download.RunAsync(context, new BlockDownloadQuery(found, first, last, blockFormat, completed));
    }

    /// <returns>The height of a download's parameter, unless there is a problem.</returns>
    private static async Task<(ulong Height, IResult? Fault)> ResolveAsync(
        string name, string text, GatewayChain chain, StoredHeads heads)
    {
        if (HeightParser.ParseNumber(text) is { } number) return (number, null);
        if (HeightParser.ParseTag(text) is not { } tag)
            return (0, Problem.Bad("bad-range", $"{name} must be {BoundFormats}, not '{CallerText.Short(text)}'."));
        (BlockId? head, IResult? fault) = await heads.FindAsync(chain, tag);
        return (head?.Number ?? 0, fault);
    }

    private static IResult CannotFollow(GatewayChain chain, ulong from, ulong? to, BlockFormat format) => Problem.Bad(
        "bad-follow",
        $"A download cannot follow the chain. Use {StreamOf(chain, from, to, format)}, "
            + "which waits for blocks and reports reorgs. To download stored blocks or a range, omit follow=true.");

    /// <param name="height">The block's height; null if it was requested by a hash that is not stored at all.</param>
    private static IResult NotShown(GatewayChain chain, string block, ulong? height, BlockFormat format, bool hasRange) =>
        height is { } number && !hasRange
            ? NotStored(chain, block, number, number, format)
            : Problem.NotFound("no-such-block", $"Block {block} is not stored; post a range that has it.");

    private static IResult NotStored(GatewayChain chain, string missing, ulong from, ulong? to, BlockFormat format)
    {
        ulong genesis = chain.Spec.Genesis.Number;
        return Problem.NotFound("no-such-block", from < genesis
            ? $"Block {missing} is not stored, because it is below the genesis block {genesis}."
            : $"Block {missing} is not stored as canonical, or only a stream has fetched it. "
                + $"Use {StreamOf(chain, from, to, format)}, which fetches missing blocks and waits for new ones. "
                + CallerRankAdvice);
    }

    private static string StreamOf(GatewayChain chain, ulong from, ulong? to, BlockFormat format)
    {
        string name = format switch { BlockFormat.Json => "json", BlockFormat.Header => "header", _ => "ssz" };
        return $"{StreamHint.PathOf(chain, from, to)}&format={name}";
    }

    /// <summary>Returns the lowest of the heights that is not stored, or null.</summary>
    private static async Task<ulong?> FindMissingAsync(IBlockReaderGrain reader, ulong first, ulong last)
    {
        BlockRunList stored = await reader.GetRuns(new BlockRange(first, last));
        if (stored.Runs is not [var run, ..] || run.Range.First > first) return first;
        return run.Range.Last < last ? run.Range.Last + 1 : null;
    }

    /// <summary>Returns the reason why a range cannot be downloaded from a height, or null.</summary>
    private static async Task<IResult?> FindRangeFaultAsync(
        RangeReport range, ulong from, ulong? to, HttpContext context, PayloadSource payloads, BlockLoader loader)
    {
        if (to > range.Last) return Problem.Bad("bad-range", $"to {to} is above the range, which ends at {range.Last}.");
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
