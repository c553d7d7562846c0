using OpSync.Codec.Bulk;
using OpSync.Sync.Storing;

namespace OpSync.Silo.Serving;

/// <summary>
/// Caches the contiguous runs of stored heights. A chain may have many runs, so they are refreshed only occasionally.
/// </summary>
/// <remarks>Concurrent callers share one scan. Canceling a caller ends only its own wait.</remarks>
/// <param name="store">The store to scan.</param>
/// <param name="age">Minimum time for which a result is cached.</param>
internal sealed class StoredSpanCache(IBlockStore store, TimeSpan age, TimeProvider time, CancellationToken stopping)
{
    /// <summary>A result is cached for at least this multiple of the scan's duration.</summary>
    private const int CostShare = 50;

    private readonly AsyncCache<AvailableSpan[]> _cache =
        new(time) { AgeMax = age, DurationFactor = CostShare, CachesFailures = false };

    /// <summary>Returns the stored runs, which may be slightly stale.</summary>
    /// <exception cref="IOException">The store failed; the next call retries.</exception>
    public Task<AvailableSpan[]> GetAsync(CancellationToken cancellationToken) =>
        _cache.GetAsync(ScanAsync).WaitAsync(cancellationToken);

    private async Task<AvailableSpan[]> ScanAsync()
    {
        IReadOnlyList<BlockRun> runs =
            await store.GetRunsAsync(new BlockRange(0, long.MaxValue), TrustRank.Signed, stopping).ConfigureAwait(false);
        return [.. runs.TakeLast(StatusReply.SpansMax).Select(i => new AvailableSpan(i.Range.First, i.Range.Last))];
    }
}
