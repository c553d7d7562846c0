namespace OpSync.Sync.Receipts;

/// <summary>The next action of a <see cref="ReceiptDownload"/>.</summary>
internal closed record ReceiptStep
{
    /// <summary>Request receipts, and pass the result to <see cref="ReceiptDownload.OnReply"/>.</summary>
    /// <param name="Places">Indexes of the download's blocks, ascending.</param>
    /// <param name="BytesMax">Maximum size of the lists, unless the first one is larger.</param>
    /// <param name="ChecksHead">True to find out whether "not found" is a denial.</param>
    public sealed record Request(PeerKey Source, int[] Places, long BytesMax, TimeSpan TimeLimit, bool ChecksHead) : ReceiptStep;

    public sealed record Wait(TimeSpan Delay) : ReceiptStep;

    /// <param name="Fault">Why the first missing list is missing.</param>
    /// <param name="Problem">Names the sources and their errors.</param>
    public sealed record End(ReceiptsFault Fault = ReceiptsFault.None, string Problem = "") : ReceiptStep;
}

/// <summary>A data source that could supply a chain's receipts.</summary>
/// <param name="Problem">Why it is unavailable, as a phrase that follows its name; empty if that is unknown.</param>
internal readonly record struct ReceiptSource(PeerKey Key, SourceCondition Condition, string Problem = "");

/// <summary>The condition of a data source, in the order in which sources are tried.</summary>
internal enum SourceCondition
{
    Healthy,

    /// <summary>It keeps failing requests for the receipts of some heights.</summary>
    Failing,

    /// <summary>It is in its cooldown for misbehavior. Receipts are verified, so it is the last resort.</summary>
    Resting,

    /// <summary>It is down, blocked or not connected yet.</summary>
    Unavailable,
}

/// <summary>The result of a <see cref="ReceiptStep.Request"/>.</summary>
/// <param name="Sizes">The size of each verified list, in the order of the request; 0 if it is missing. May be shorter.</param>
internal sealed record ReceiptReply(FetchOutcome Outcome, int[] Sizes)
{
    /// <summary>True if the source has passed the first block's height, and does not serve its receipts.</summary>
    public bool IsDenial { get; init; }

    /// <summary>True if the first block's receipts exceed a size limit.</summary>
    public bool IsOversized { get; init; }

    /// <summary>Above zero if the source is at its limit.</summary>
    public TimeSpan RetryAfter { get; init; }

    public string Problem { get; init; } = "";
}
