using OpSync.Contracts;
using OpSync.Contracts.Ranges;
using OpSync.Grains.Documents;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Counts the pruned blocks of a completed range in the store, because pruning does not notify ranges.</summary>
internal sealed class PrunedBlockCounter(TimeProvider time, Action<Exception> failed)
{
    /// <summary>Maximum age of the count. Event streams poll a range several times per second.</summary>
    private static readonly TimeSpan CountLifetime = TimeSpan.FromSeconds(2);

    /// <summary>Maximum wait for the store. The report then has the previous count.</summary>
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(1);

    private Task _counting = Task.CompletedTask;
    private long? _countedAt;
    private ulong _pruned;

    /// <summary>Returns the report of a completed range, corrected for the blocks that are no longer stored.</summary>
    public async Task<RangeReport> AnnotateAsync(RangeReport report, IBlockStore store)
    {
        bool isFresh = _countedAt is { } at && time.GetElapsedTime(at) < CountLifetime;
        if (!isFresh && _counting.IsCompleted)
        {
            _countedAt = time.GetTimestamp();
            _counting = CountAsync(report, store);
            await _counting.WaitAtMostAsync(StoreTimeout, time);
        }

        if (_pruned == 0) return report;
        return report with
        {
            Stored = report.Total - _pruned,
            Stall = StallReason.Pruned,
            StallText = $"{_pruned} of the range's {report.Total} blocks were pruned or reorged out. "
                + "Post the range again to fetch them.",
        };
    }

    private async Task CountAsync(RangeReport report, IBlockStore store)
    {
        BlockRange heights = new(report.First, report.Last);
        TrustRank rankMin = report.HasChainRank ? TrustRank.Signed : TrustRank.Caller;
        try
        {
            IEnumerable<BlockRun> runs = await store.GetRunsAsync(heights, rankMin, CancellationToken.None);

            // Another caller may have stored a different branch at the pruned heights.
            if (report.LastBlock is { } last) runs = runs.Where(run => run.LastHash == last.Hash);
            _pruned = heights.Count - runs.Aggregate(0UL, static (sum, run) => sum + run.Range.Count);
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            failed(e);
        }
    }
}
