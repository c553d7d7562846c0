using OpSync.Codec.Bulk;
using OpSync.Libp2p.Protocols.RequestResponse;

namespace OpSync.Silo.Fetching;

/// <summary>A block of a span, or the end of its answer.</summary>
/// <param name="Wire">The block as a response of payload_by_number; null at the end.</param>
/// <param name="FirstByteAfter">Time from the start of the request to the block's first byte, spent on the peer alone.</param>
/// <param name="Elapsed">The same, to the block's last byte.</param>
/// <param name="Next">At the end: the outcome of the block that should have come next. Null: it is asked for by itself.</param>
/// <param name="Others">At the end: the outcome of the blocks after that one. Null: each is asked for by itself.</param>
/// <param name="Signature">The signature that came with the block, not checked yet; or null.</param>
/// <param name="PlainSize">If not 0, the block was made out of another form and is not packed yet: so many bytes of
/// <paramref name="Wire"/> are a plain response, and there is room to pack it.</param>
/// <param name="IsGap">This is no end: only the next block is missing, with the outcome <paramref name="Next"/>.</param>
internal readonly record struct SpanPart(
    PooledResponse? Wire, TimeSpan FirstByteAfter, TimeSpan Elapsed, FetchOutcome? Next = null, FetchOutcome? Others = null,
    byte[]? Signature = null, bool IsGap = false, int PlainSize = 0)
{
    /// <summary>One block is missing, and those after it come all the same.</summary>
    public static SpanPart Gap(FetchOutcome outcome) => new(null, default, default, outcome, IsGap: true);

    /// <summary>The answer is malformed. The peer is blamed for the block that should have come next, and for no other.</summary>
    public static readonly SpanPart Malformed = End(FetchOutcome.Malformed, FetchOutcome.Failed);

    /// <summary>An end with the same outcome for all blocks that are left.</summary>
    public static SpanPart EndAll(FetchOutcome? outcome) => End(outcome, outcome);

    /// <summary>The end that the peer's codes tell, instead of an answer or after some blocks.</summary>
    public static SpanPart Of(BulkCode code, BulkEnd end) => (code, end) switch
    {
        // A missing block says nothing about the blocks after it.
        (BulkCode.NotFound, _) or (BulkCode.Success, BulkEnd.NotFound) => End(FetchOutcome.NotFound, null),

        // A refusal counts once, however many blocks it is for.
        (BulkCode.RateLimited, _) or (BulkCode.Success, BulkEnd.RateLimited) => End(FetchOutcome.RateLimited, FetchOutcome.Failed),
        (BulkCode.Failed, _) or (BulkCode.Success, BulkEnd.Failed) => EndAll(FetchOutcome.Failed),

        // The answer stopped at a limit, is less complete than it says, or was not understood. So ask for the blocks one by one.
        _ => EndAll(null),
    };

    private static SpanPart End(FetchOutcome? next, FetchOutcome? others) => new(null, default, default, next, others);
}
