using System.ComponentModel.DataAnnotations;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Receipts;
using OpSync.Gateway.Heights;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>The stream of records, which fetches missing blocks and follows the chain.</summary>
internal static class StreamEndpoints
{
    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/chains/{chain}/stream", StreamAsync).RequireAuthorization(Policies.Read)
            .WithMetadata(new DisableRequestTimeoutAttribute()).WithTags("blocks")
            .Produces(200, contentType: BlockFormats.Lines, additionalContentTypes: [BlockFormats.SszFrames])
            .WithProblems(400, 403, 404, 409, 422, 503)
            .WithName("streamChain")
            .WithSummary("Streams every block from a height in order, fetches missing ones, and then follows the chain.")
            .WithDescription(
                StreamRange.Description + "'parent' is the hash of your block below 'from'. "
                    + "Nothing above 'head' is sent. Its default is finalized if 'to' is a time that has passed and the chain is "
                    + "followed with a trusted source, and otherwise unsafe. "
                    + "Each record has a 'type': block, reorg, heads, progress, end or error. "
                    + "After a reorg record, drop every block above its number. Only an end record means success. "
                    + "If the connection closes without end or error, resume with 'from' and 'parent'. If you replace a time in "
                    + "'to' by its height, also pass the 'head' of the progress record. "
                    + "409 unknown-parent: drop your last block, and request the stream again. "
                    + "A block comes with all of the receipts or logs that 'include' requests, or it does not come. "
                    + "Fetching missing blocks needs the scope stream, or sync.");

    private static async Task<IResult> StreamAsync(
        string chain, string from, string? to, string? parent, [AllowedValues("unsafe", "safe", "finalized")] string? head,
        [AllowedValues("json", "header", "ssz")] string? format, [FromQuery] string[]? include,
        [FromQuery] string[]? address, [FromQuery] string[]? topic0, [FromQuery] string[]? topic1, [FromQuery] string[]? topic2,
        [FromQuery] string[]? topic3, HttpContext context, GatewayChains chains, IGrainFactory grains, ChainStream stream,
        OnDemandBlocks onDemand, TimeProvider time)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (BlockFormats.Of(context.Request, format ?? "json", stream: true) is not { } blockFormat || format == "wire")
            return Problem.Bad("bad-format", "format must be json, header or ssz.");
        HeadTag? givenHead = HeightParser.ParseTag(head);
        if (head is not null && givenHead is null) return Problem.Bad("bad-head", "head must be unsafe, safe or finalized.");
        Hash32 parentHash = default;
        if (parent is not null && !Hash32.TryParse(parent, out parentHash))
            return Problem.Bad("bad-hash", "parent must be 0x and 64 hex digits.");

        (StreamIncludes? includes, IResult? invalid) =
            StreamIncludeParser.Parse(blockFormat, include, address, [topic0, topic1, topic2, topic3]);
        if (includes is null) return invalid!;

        (StreamRange? range, IResult? fault) = await StreamRange.ResolveAsync(from, to, parent is not null, found, grains);
        if (range is null) return fault!;

        HeadTag limit = givenHead ?? await DefaultHead.FindAsync(to, range, found, grains, time);
        Hash32? ownHash = parent is null ? null : parentHash;
        ChainStreamQuery query = new(found.ChainId, found.Spec.Genesis, range.From, range.To, ownHash, limit)
        {
            Caller = Caller.NameOf(context),
            MayFetch = Caller.May(context.User, Policies.Stream) || Caller.May(context.User, Policies.Sync),
            IsAdministrator = Caller.May(context.User, Policies.Admin),
            Includes = includes,
            NeedsHeaders = blockFormat == BlockFormat.Header || includes.NeedsReceipts,
        };
        if (includes.NeedsReceipts && !await grains.GetReceipts(found.ChainId).HasSources())
        {
            StreamStep.Fail refusal = StreamProblems.NoReceiptSource;
            return Problem.Refused(refusal.Code, refusal.Detail);
        }

        if (HttpMethods.IsHead(context.Request.Method))
        {
            context.Response.ContentType = RecordWriter.TypeOf(blockFormat);
            return TypedResults.Empty;
        }

        await onDemand.FetchAsync(found.Spec, query.From);
        return await stream.RunAsync(context, found, query, blockFormat, range.HasTags);
    }
}
