using OpSync.Codec.Bulk;
using OpSync.Contracts.Peers;
using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Fetching;

/// <summary>One block of a span response, or the end of the response.</summary>
/// <param name="Wire">The block as a payload_by_number response; null at the end.</param>
/// <param name="FirstByteAfter">Time from the start of the request to the block's first byte, excluding local waits.</param>
/// <param name="Elapsed">The same, to the block's last byte.</param>
/// <param name="Next">At the end: the outcome of the next expected block, or null to request it individually.</param>
/// <param name="Others">At the end: the outcome of the blocks after that one, or null to request each individually.</param>
/// <param name="Signature">The unverified signature sent with the block, or null.</param>
/// <param name="PlainSize">
/// If not 0, the block was converted from another format and is not compressed yet: this many bytes of <paramref name="Wire"/>
/// are an uncompressed response, and the buffer is large enough to compress it.
/// </param>
/// <param name="IsGap">
/// True if the response continues and only the next block is missing, with the outcome <paramref name="Next"/>.
/// </param>
internal readonly record struct SpanPart(
    PooledResponse? Wire, TimeSpan FirstByteAfter, TimeSpan Elapsed, FetchOutcome? Next = null, FetchOutcome? Others = null,
    byte[]? Signature = null, bool IsGap = false, int PlainSize = 0)
{
    /// <summary>The cause of a failure of the data source, if its transport knows it.</summary>
    public SourceError? Error { get; init; }

    /// <summary>One block is missing, and the response continues with the blocks after it.</summary>
    public static SpanPart Gap(FetchOutcome outcome) => new(null, default, default, outcome, IsGap: true);

    /// <summary>The response is malformed. The peer is penalized only for the next expected block.</summary>
    public static readonly SpanPart Malformed = End(FetchOutcome.Malformed, FetchOutcome.Failed);

    /// <summary>Ends the response with the same outcome for all remaining blocks.</summary>
    public static SpanPart EndAll(FetchOutcome? outcome) => End(outcome, outcome);

    /// <summary>Maps the peer's result codes, sent instead of a response or after some blocks.</summary>
    public static SpanPart Of(BulkCode code, BulkEnd end) => (code, end) switch
    {
        // The peer may still have the blocks after a missing one.
        (BulkCode.NotFound, _) or (BulkCode.Success, BulkEnd.NotFound) => End(FetchOutcome.NotFound, null),

        // A rate limit counts once, however many blocks it covers.
        (BulkCode.RateLimited, _) or (BulkCode.Success, BulkEnd.RateLimited) =>
            End(FetchOutcome.RateLimited, FetchOutcome.Failed),
        (BulkCode.Failed, _) or (BulkCode.Success, BulkEnd.Failed) => EndAll(FetchOutcome.Failed),

        // The response was capped, ended early despite its code, or has an unknown code. Request the blocks individually.
        _ => EndAll(null),
    };

    private static SpanPart End(FetchOutcome? next, FetchOutcome? others) => new(null, default, default, next, others);
}
