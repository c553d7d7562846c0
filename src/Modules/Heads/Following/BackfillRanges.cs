using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Grains;
using OpSync.Grains.Ranges;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Modules.Heads.Following;

/// <summary>Backfills the gaps below a chain's head using internal ranges, which are hidden from users.</summary>
internal sealed class BackfillRanges(
    ulong chainId, IGrainFactory grains, IHeadSourcePoller poller, TimeProvider time, ILogger log)
    : IBackfillRanges
{
    /// <summary>
    /// Number of blocks per range when a gap can be split, so that a reader going upward gets the first blocks soon.
    /// </summary>
    private const ulong StepMax = 8_192;

    /// <summary>Deadline for fetching blocks that are not yet trusted.</summary>
    private static readonly TimeSpan ClaimTimeout = TimeSpan.FromMinutes(2);

    /// <summary>
    /// Timeout for requesting a signed block from peers. No new block of the chain is processed during this time.
    /// </summary>
    private static readonly TimeSpan SignedLookupTimeout = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan NewRangeAge = TimeSpan.FromMilliseconds(500);

    private readonly Dictionary<string, string> _stallTexts = [];
    private long? _postedAt;

    /// <summary>True shortly after a range was posted, when a short one is about to complete.</summary>
    public bool HasNewRange => _postedAt is { } at && time.GetElapsedTime(at) < NewRangeAge;

    /// <summary>The parent of the last block received by gossip, and the peer that sent the block. That peer has both.</summary>
    public (Hash32 Parent, string? From) LastReceived { get; set; }

    public async ValueTask<(string Id, Gap Gap)?> PostAsync(Gap gap)
    {
        // A long gap is filled from the bottom, in steps that end at blocks known to be signed. The part above continues in
        // parallel at a lower priority, because the lower blocks may be unavailable.
        bool isForClients = !gap.IsClaim && gap.Purpose != GapPurpose.Below;
        int priority = gap.Purpose == GapPurpose.Below ? 0 : 1;
        if (isForClients) priority = RangePriority.Fleet;
        if (gap.Range.Count > StepMax && isForClients && await FindSignedAsync(gap.Range.First + StepMax - 1) is { } step)
        {
            gap = gap with { Range = new BlockRange(gap.Range.First, step.Number), Last = step.Hash };
            priority = RangePriority.FleetNext;
        }

        string? sender = gap.Last == LastReceived.Parent ? LastReceived.From : null;
        RangePostResult posted = await grains.GetChain(chainId).PostRange(new RangePost(
            gap.Range.First, gap.Range.Last, gap.Top, gap.IsClaim ? TrustRank.Caller : TrustRank.Signed, gap.Below, priority,
            sender, gap.IsClaim ? time.GetUtcNow() + ClaimTimeout : null,
            Purpose: RangePurpose.ForHead(gap.IsClaim ? "claim" : $"{gap.Purpose}")));
        if (posted.Refusal is { } refusal) SharedLog.BackfillRejected(log, chainId, gap.Range.First, gap.Range.Last, refusal);
        if (posted.RangeId is not null) _postedAt = time.GetTimestamp();
        return posted.RangeId is { } id ? (id, gap) : null;
    }

    public async ValueTask<BackfillProgress> FindAsync(string rangeId)
    {
        RangeReport report;
        try
        {
            report = await grains.GetRange(chainId, rangeId).GetReport();
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            SharedLog.CallFailed(log, "range", e);   // the rest of the reconcile pass does not depend on it
            return default;
        }

        bool hasEnded = report.State == RangeState.Unknown || report.State.HasEnded();
        if (report.IsStalled && !hasEnded) _stallTexts[rangeId] = report.StallText;
        else _stallTexts.Remove(rangeId);
        return new BackfillProgress(
            hasEnded, report.Stored, report.Stall is StallReason.NobodyHasHeight or StallReason.HashMismatch);
    }

    public async ValueTask EndAsync(string rangeId)
    {
        _stallTexts.Remove(rangeId);
        await grains.GetChain(chainId).CancelRange(rangeId);
    }

    /// <summary>Returns the human-readable reason why the backfill is stalled; empty while it is progressing.</summary>
    public string DescribeStall(IReadOnlyDictionary<string, Gap> filling) =>
        filling.Where(static f => f.Value is { IsClaim: false, Purpose: not GapPurpose.Below })
            .Select(f => _stallTexts.GetValueOrDefault(f.Key))
            .FirstOrDefault(static l => l is not null) ?? "";

    private async Task<BlockId?> FindSignedAsync(ulong number)
    {
        using CancellationTokenSource stop = new(SignedLookupTimeout, time);
        try
        {
            return await poller.FindSignedAsync(chainId, number, stop.Token);
        }
        catch (OperationCanceledException)
        {
            return null;
        }
    }
}
