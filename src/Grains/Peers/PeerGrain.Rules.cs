using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Contracts.Peers;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Peers;

// Penalties, and the evidence required before they are applied.
internal sealed partial class PeerGrain
{
    /// <summary>
    /// Interval for checking the store for finalized blocks that resolve pending penalties. While there are none, the interval
    /// doubles up to the maximum: with wrong chain rules, such blocks never arrive.
    /// </summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan ResolveIntervalMax = TimeSpan.FromMinutes(1);

    private TimeSpan _resolveAt;
    private TimeSpan _resolveInterval = ResolveInterval;
    private PendingPenalty? _resolvedLast;

    public async Task ReportHashMismatch(HashMismatchReport report)
    {
        _dirty = true;
        if (report.Rank >= TrustRank.Finalized)
        {
            Log.PeerSentWrongBlock(log, Key.Value, report.Sent.Number, report.Sent.Hash, report.Trusted);
            await OnSanctionAsync(
                _policy.Penalize(FetchOutcome.HashMismatch, Now, time.GetUtcNow(), report.ChainId, report.Sent.Number));
            return;
        }

        // A block that is not finalized may have been reorged out since the range started, and the peer may be serving the new
        // one.
        try
        {
            if (stores.Find(report.ChainId) is not { } store || !await IsFinalAsync(store, report.Sent.Number)) return;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            Log.CallFailed(log, "store", e);
            return;
        }

        _policy.DeferPenalty(report.ChainId, report.Sent);
        await ResolvePenaltiesAsync();
    }

    /// <summary>
    /// If a chain's rules have changed, clears the penalties incurred under the old rules and any resulting ban.
    /// </summary>
    private void SyncChainRules()
    {
        long pardons = _policy.Snapshot(Now, time.GetUtcNow()).Pardons;
        foreach (ulong chain in Document.Chains.Union(stores.ChainIds))
        {
            if (stores.RulesOf(chain) is { } rules) _dirty |= _policy.SetRules(chain, rules, time.GetUtcNow());
        }

        PeerSnapshot now = _policy.Snapshot(Now, time.GetUtcNow());
        if (now.Pardons == pardons) return;
        Log.RulesChanged(log, Key.Value);
        if (now.BannedUntil is not null || Document.BlockedAddresses.Count == 0) return;
        Document.BlockedAddresses = [];
        links.Unblock(Key);
    }

    /// <summary>True if a height is finalized, whether or not its block is stored.</summary>
    private static async Task<bool> IsFinalAsync(IBlockStore store, ulong number) =>
        await store.GetHeadAsync(TrustRank.Finalized, CancellationToken.None) is { } final && number <= final.Number;

    /// <summary>
    /// Returns the finalized block at a height; null if there is none yet or the stored block is not contiguous with the
    /// finalized head.
    /// </summary>
    private static async Task<BlockId?> FindFinalAsync(IBlockStore store, ulong number)
    {
        if (await store.GetHeadAsync(TrustRank.Finalized, CancellationToken.None) is not { } final || number > final.Number)
            return null;
        BlockRange above = new(number, final.Number);
        IReadOnlyList<BlockRun> runs = await store.GetIslandsAsync(above, TrustRank.Signed, CancellationToken.None);
        if (runs is not [var run] || run.Range != above || run.LastHash != final.Hash) return null;
        CanonicalEntry? entry = await store.GetCanonicalAsync(number, CancellationToken.None);
        return entry is { } block ? new BlockId(number, block.Hash) : null;
    }

    /// <summary>Resolves the pending penalties at heights whose finalized block is known.</summary>
    private async Task ResolvePenaltiesAsync()
    {
        PendingPenalty last = _policy.PendingPenalties[^1];
        _resolveInterval = new Backoff(ResolveInterval, ResolveIntervalMax)
            .Next(last == _resolvedLast ? _resolveInterval : TimeSpan.Zero);
        _resolvedLast = last;
        _resolveAt = Now + _resolveInterval;
        PeerSanction worst = PeerSanction.None;
        try
        {
            foreach ((ulong chain, ulong number) in _policy.PendingPenalties.Select(h => (h.ChainId, h.Number))
                .Distinct().ToArray())
            {
                if (stores.Find(chain) is not { } store || await FindFinalAsync(store, number) is not { } final) continue;
                PeerSanction sanction = _policy.ResolvePending(chain, final, Now, time.GetUtcNow());
                if (sanction > worst) worst = sanction;
                _dirty = true;
            }
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            Log.CallFailed(log, "store", e);
        }

        await OnSanctionAsync(worst);
    }
}
