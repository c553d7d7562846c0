using OpSync.Codec.Bulk;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Fetching;

/// <summary>Requests headers in descending order from a height. The response is a <see cref="HeadersResponse"/>.</summary>
/// <param name="Hash">Expected hash of the first header, or null.</param>
/// <param name="Count">Number of headers requested, 1 to 1,024.</param>
[GenerateSerializer, Immutable, Alias("opsync.headers-question")]
public sealed record GetHeadersRequest(
    [property: Id(0)] ulong Number, [property: Id(1)] Hash32? Hash, [property: Id(2)] int Count) : PeerRequest
{
    private const int HeaderSizeExpected = 640;

    /// <inheritdoc/>
    public override ulong Height => Number;

    /// <inheritdoc/>
    public override int SizeExpected => Count * HeaderSizeExpected;

    /// <inheritdoc/>
    public override int SizeMax => HeadersWriter.SizeMax(Count);

    private HeadersRequest Request => new(Number, Hash, Count, SizeMax);

    /// <inheritdoc/>
    public override IReadOnlyList<string> ProtocolsOf(ulong chainId) => [BulkProtocols.Headers(chainId)];

    /// <inheritdoc/>
    public override byte[] Write()
    {
        byte[] bytes = new byte[HeadersRequest.Size];
        Request.Write(bytes);
        return bytes;
    }

    /// <inheritdoc/>
    public override ParsedResponse Check(ReadOnlySpan<byte> response, ChainSpec chain)
    {
        BulkFault fault = HeadersReply.Read(response, Request, out HeadersReply? reply);
        if (reply is null) return new ParsedResponse(fault);
        bool hasMore = reply.End is BulkEnd.Capped or BulkEnd.RateLimited;
        return new ParsedResponse(
            fault, reply.Code, reply.Hashes.Length > 0 ? new HeadersResponse(reply.Hashes, reply.BottomParent, hasMore) : null,
            reply.RetryAfter);
    }

    /// <inheritdoc/>
    public override bool MustReport(FetchOutcome outcome) =>
        base.MustReport(outcome) || outcome is FetchOutcome.Timeout or FetchOutcome.Failed;
}

/// <summary>Hashes of a contiguous chain of headers.</summary>
/// <param name="Hashes">In descending order from the requested height; at least 1.</param>
/// <param name="BottomParent">Parent hash of the lowest header.</param>
/// <param name="HasMore">True if the data source stopped at a limit and may also have the next headers.</param>
[GenerateSerializer, Immutable, Alias("opsync.headers-found")]
public sealed record HeadersResponse(
    [property: Id(0)] Hash32[] Hashes, [property: Id(1)] Hash32 BottomParent, [property: Id(2)] bool HasMore);
