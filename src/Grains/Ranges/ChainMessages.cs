using OpSync.Contracts.Ranges;
using OpSync.Sync.Chains;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Converts between the messages of the chain grain and the types of its core.</summary>
internal static class ChainMessages
{
    public static ChainTime GetChainTime(this TimeProvider time) => new(time.GetElapsedTime(0), time.GetUtcNow());

    public static RangeRequest ToRequest(this RangePost post, RangeTarget target)
    {
        PeerKey? preferred = post.PreferredPeer is { } peer ? new PeerKey(peer) : null;
        return new RangeRequest(target with { PreferredPeer = preferred }, post.Priority, post.Purpose, post.Caller)
        {
            Deadline = post.Deadline,
            KeepsPriority = post.AnyPriority,
            IsConfirmed = post.IsConfirmed || post.Anchor is null,
            IsAdministrator = post.IsAdministrator,
            IsToHead = post is { Last: RangePost.ToHead, Anchor: null },
        };
    }

    public static RangeProgress ToProgress(this RangeReport report) => new()
    {
        Result = report.State.ToResult(),
        IsPaused = report.State == RangeState.Paused,
        HasConflict = report is { State: RangeState.AnchorMismatch } or { State: RangeState.Complete, IsProven: false },
        Stored = report.Stored,
        Fetched = report.Shares.Sum(static s => (long)s.Blocks),
        Bytes = report.Bytes,
        BlocksPerSecond = report.BlocksPerSecond,
        Cursor = report.Cursor,
        Stall = report.Stall,
        StallText = report.StallText,
        ReadableUntil = report.ReadableUntil,
    };

    public static ChunkKey ToKey(this ChunkRequest request) => new(request.Heights, request.SourceAnchor);

    public static OpenRangeReport ToReport(this OpenRange range) =>
        new(range.Id, range.Kind, range.Heights, RangeOwners.ListCallers(range) ?? [])
        {
            CallersAnchor = range.HasCallersAnchor ? range.Target.Anchor.Number : null,
            BlocksPerSecond = range.Progress?.BlocksPerSecond ?? 0,
            IsStalled = range.Progress?.Stall is not (null or StallReason.None or StallReason.WaitingForOtherRange),
        };

    public static FailedRangeReport ToFailedReport(this RangeFailure failure) => new(
        failure.Id, new BlockRange(failure.First, failure.Last), failure.Ended, failure.Text, failure.Owners, failure.IsMistake);

    public static StartRangeRequest ToStartRequest(this OpenRange range, RangeContext context) => new(
        range.Heights.First,
        range.Heights.Last,
        range.Target.Anchor.Block,
        range.Target.Anchor.Rank,
        range.Target.LowerLink,
        context,
        range.Target.PreferredPeer?.Value,
        range.Deadline,
        range.Rules.IsInternal,
        range.AnchorProblem);
}
