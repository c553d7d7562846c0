using System.ComponentModel.DataAnnotations;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.AspNetCore.Routing;
using OpSync.Codec.Primitives;
using OpSync.Contracts.Heads;
using OpSync.Contracts.Serving;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;
using OpSync.Gateway.Streaming;
using OpSync.Gateway.Streaming.Rules;
using OpSync.Gateway.Views;

namespace OpSync.Gateway.Endpoints;

/// <summary>The stream of records, which fetches missing blocks and follows the chain.</summary>
internal static class StreamEndpoints
{
    private const string Tags = "unsafe, safe or finalized";

    public static void Map(IEndpointRouteBuilder routes) =>
        routes.MapGet("/chains/{chain}/stream", StreamAsync).RequireAuthorization(Policies.Read)
            .WithMetadata(new DisableRequestTimeoutAttribute()).WithTags("blocks")
            .Produces(200, contentType: BlockFormats.Lines, additionalContentTypes: [BlockFormats.SszFrames])
            .WithProblems(400, 403, 404, 409, 422, 503)
            .WithName("streamChain")
            .WithSummary("Streams every block from a height in order, fetches missing ones, and then follows the chain.")
            .WithDescription(
                "'from' and 'to' are heights, or unsafe, safe or finalized. 'parent' is the hash of your block below 'from'. "
                    + "Nothing above 'head' is sent. Each record has a 'type': block, reorg, progress, end or error. "
                    + "After a reorg record, drop every block above its number. Only an end record means success. "
                    + "If the connection closes without end or error, resume with 'from' and 'parent'. "
                    + "409 unknown-parent: drop your last block, and request the stream again. "
                    + "Fetching missing blocks needs the scope stream, or sync.");

    private static async Task<IResult> StreamAsync(
        string chain, string from, string? to, string? parent, [AllowedValues("unsafe", "safe", "finalized")] string? head,
        [AllowedValues("json", "header", "ssz")] string? format, HttpContext context, GatewayChains chains, IGrainFactory grains,
        ChainStream stream, OnDemandBlocks onDemand)
    {
        if (chains.Find(chain) is not { } found) return ChainEndpoints.NoChain(chain);
        if (BlockFormats.Of(context.Request, format ?? "json", stream: true) is not { } blockFormat || format == "wire")
            return Problem.Bad("bad-format", "format must be json, header or ssz.");
        if (ParseTag(head ?? "unsafe") is not { } limit) return Problem.Bad("bad-head", $"head must be {Tags}.");
        Hash32 parentHash = default;
        if (parent is not null && !Hash32.TryParse(parent, out parentHash))
            return Problem.Bad("bad-hash", "parent must be 0x and 64 hex digits.");
        if (parent is not null && ParseTag(from) is not null)
            return Problem.Bad("bad-parent", "parent needs a height as from, because a tag does not say which block it follows.");

        // One report resolves both tags, so that they are in order.
        bool hasTags = (ParseTag(from) ?? ParseTag(to)) is not null;
        HeadsReport? heads = hasTags ? await grains.GetHeads(found.ChainId).GetReport() : null;
        (ulong? first, IResult? fromFault) = await ResolveAsync(nameof(from), from, found, heads, grains);
        (ulong? last, IResult? toFault) = await ResolveAsync(nameof(to), to, found, heads, grains);
        if ((fromFault ?? toFault) is { } unresolved) return unresolved;

        Hash32? ownHash = parent is null ? null : parentHash;
        ChainStreamQuery query = new(found.ChainId, found.Spec.Genesis, first!.Value, last, ownHash, limit)
        {
            Caller = Caller.NameOf(context),
            MayFetch = Caller.May(context.User, Policies.Stream) || Caller.May(context.User, Policies.Sync),
        };
        if (FindFault(query) is { } fault) return fault;
        if (HttpMethods.IsHead(context.Request.Method))
        {
            context.Response.ContentType = RecordWriter.TypeOf(blockFormat);
            return TypedResults.Empty;
        }

        await onDemand.FetchAsync(found.Spec, query.From);
        return await stream.RunAsync(context, found, query, blockFormat, hasTags);
    }

    private static IResult? FindFault(ChainStreamQuery query)
    {
        ulong genesis = query.Genesis.Number;
        if (query.From < genesis) return Problem.Bad("bad-range", $"from {query.From} is below the genesis block {genesis}.");
        if (query.To < genesis) return Problem.Bad("bad-range", $"to {query.To} is below the genesis block {genesis}.");
        if (query.From > query.To + 1) return Problem.Bad("bad-range", $"from {query.From} is more than 1 above to {query.To}.");
        return query.Parent is not null && query.From == genesis
            ? Problem.Bad("bad-parent", $"The genesis block {genesis} has no parent. Omit that parameter.") : null;
    }

    /// <returns>The height, or the problem; neither if the parameter is absent.</returns>
    private static async Task<(ulong? Height, IResult? Fault)> ResolveAsync(
        string name, string? text, GatewayChain chain, HeadsReport? heads, IGrainFactory grains)
    {
        if (text is null) return (null, null);
        if (ParseTag(text) is not { } tag)
        {
            bool isHeight = ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number);
            return isHeight && number < long.MaxValue
                ? (number, null)
                : (null, Problem.Bad("bad-range", $"{name} must be a height, or {Tags}, not '{CallerText.Short(text)}'."));
        }

        ulong? height = tag == HeadTag.Unsafe && StreamBounds.IsUnfollowed(heads!)
            ? (await grains.GetReader(chain.ChainId).GetHead())?.Number
            : StreamBounds.Of(heads!, tag, chain.Spec.Genesis).Ceiling;
        if (height is not null) return (height, null);
        return (null, tag != HeadTag.Unsafe && heads!.Source is null && chain.Sources is []
            ? Problem.Refused("no-head", $"This chain has no {text} head, because it has no trusted source. Set chains[].source.")
            : Problem.Deferred("no-head", $"OpSync has no {text} head yet."));
    }

    private static HeadTag? ParseTag(string? text) => text switch
    {
        "unsafe" => HeadTag.Unsafe,
        "safe" => HeadTag.Safe,
        "finalized" => HeadTag.Finalized,
        _ => null,
    };
}
