using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>Keeps a chain's <see cref="CallerQuota"/> in step with the configuration, and with pruning.</summary>
/// <param name="commit">Executes a decision.</param>
internal sealed class CallerQuotaMonitor(
    ulong chainId, ChainCore core, IBlockStores stores, Func<ChainDecision, Task> commit, TimeProvider time)
{
    /// <summary>Interval for the expensive query of all runs while the count neither changes nor refuses any work.</summary>
    private static readonly TimeSpan IdleInterval = TimeSpan.FromSeconds(30);

    /// <summary>The same while the quota is used up, which can last for months.</summary>
    private static readonly TimeSpan RefusingInterval = TimeSpan.FromSeconds(10);

    private (long Used, long At)? _settled;

    /// <summary>Applies the configured quota.</summary>
    /// <returns>True if ranges start or stop waiting.</returns>
    public bool ApplyLimit()
    {
        core.Quota.Limit = stores.CallerQuotaOf(chainId);
        return core.Order.SetQuotaWait(core.Quota.Refusal);
    }

    /// <remarks>Calls must not overlap, because a late response of the store would look like pruning.</remarks>
    public async Task ReviewAsync()
    {
        ChainDecision decision = new();
        if (IsReadDue() && stores.Find(chainId) is { } store)
        {
            long used = core.Quota.Used;
            BlockRange all = new(0, long.MaxValue);
            core.Quota.Deduct(await store.GetRunsAsync(all, TrustRank.None, CancellationToken.None), decision);

            // Counted blocks may still be on their way to the store, so the reads continue until one finds no change.
            _settled = decision.MustWrite ? null : (used, time.GetTimestamp());
        }

        decision.MustNotify = ApplyLimit();
        await commit(decision);
    }

    private bool IsReadDue()
    {
        if (core.Quota.Limit is null || core.State.CallerSpans is []) return false;
        TimeSpan interval = core.Quota.Refusal is null ? IdleInterval : RefusingInterval;
        return _settled is not var (used, at) || used != core.Quota.Used || time.GetElapsedTime(at) >= interval;
    }
}
