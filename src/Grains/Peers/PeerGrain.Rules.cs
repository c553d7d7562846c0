using OpSync.Codec.Primitives;
using OpSync.Contracts.Peers;
using OpSync.Grains.Documents;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Peers;

// Charges, and what has to be known before they count.
internal sealed partial class PeerGrain
{
    /// <summary>This often the store is asked for final blocks that decide the charges held back. While it has none, the pause
    /// doubles up to the second value: if the rules are wrong, such blocks never come.</summary>
    private static readonly TimeSpan ResolveInterval = TimeSpan.FromSeconds(2), ResolveIntervalMax = TimeSpan.FromMinutes(1);

    private TimeSpan _resolveAt, _resolveInterval = ResolveInterval;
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

        // Whatever is not final may have been replaced since the range began, and the peer gives what the chain has now.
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

    /// <summary>If the rules of a chain have changed, drops what the peer was charged with under the old ones, and the ban that
    /// came of it.</summary>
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
        if (now.BannedUntil is not null || Document.KeptOutFrom.Count == 0) return;
        Document.KeptOutFrom = [];
        links.Unblock(Key);
    }

    /// <summary>True if the chain cannot change any more at a height, whether its block is known here or not.</summary>
    private static async Task<bool> IsFinalAsync(IBlockStore store, ulong number) =>
        await store.GetHeadAsync(TrustRank.Finalized, CancellationToken.None) is { } final && number <= final.Number;

    /// <summary>The final block of a height; null if there is none yet, or if what is stored there does not reach the final
    /// head.</summary>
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

    /// <summary>Decides the charges held back at those heights whose final block is known by now.</summary>
    private async Task ResolvePenaltiesAsync()
    {
        PendingPenalty last = _policy.PendingPenalties[^1];
        _resolveInterval = last == _resolvedLast && _resolveInterval * 2 < ResolveIntervalMax ? _resolveInterval * 2 : last == _resolvedLast ? ResolveIntervalMax : ResolveInterval;
        _resolvedLast = last;
        _resolveAt = Now + _resolveInterval;
        PeerSanction worst = PeerSanction.None;
        try
        {
            foreach ((ulong chain, ulong number) in _policy.PendingPenalties.Select(h => (h.ChainId, h.Number)).Distinct().ToArray())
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
