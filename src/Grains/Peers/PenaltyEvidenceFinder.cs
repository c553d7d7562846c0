using Microsoft.Extensions.Logging;
using OpSync.Codec.Primitives;
using OpSync.Contracts;
using OpSync.Sync.Peers;
using OpSync.Sync.Storing;

namespace OpSync.Grains.Peers;

/// <summary>Looks up the finalized blocks that confirm or clear a peer's pending penalties, with backoff.</summary>
internal sealed class PenaltyEvidenceFinder(IBlockStores stores, ILogger log)
{
    /// <summary>The interval doubles while no penalty is added: with wrong chain rules, finalized blocks never arrive.</summary>
    private static readonly Backoff Intervals = new(TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(1));

    private TimeSpan _dueAt;
    private TimeSpan _interval;
    private PendingPenalty? _latest;   // at the previous lookup

    /// <summary>True if a penalty is new, or the interval since the previous lookup has passed.</summary>
    public bool IsDue(IReadOnlyList<PendingPenalty> pending, TimeSpan now) =>
        pending is [.., var latest] && (now >= _dueAt || latest != _latest);

    /// <summary>True if a height is known to be finalized, whether or not its block is stored.</summary>
    public async Task<bool> IsFinalizedAsync(ulong chainId, ulong number)
    {
        try
        {
            if (stores.Find(chainId) is not { } store) return false;
            return await store.GetHeadAsync(TrustRank.Finalized, CancellationToken.None) is { } head && number <= head.Number;
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            SharedLog.CallFailed(log, "store", e);
            return false;
        }
    }

    /// <summary>Returns the known finalized blocks at the penalties' heights. If the store fails, those found so far.</summary>
    /// <param name="pending">Not empty.</param>
    public async Task<List<(ulong ChainId, BlockId Block)>> FindAsync(IReadOnlyList<PendingPenalty> pending, TimeSpan now)
    {
        _interval = Intervals.Next(pending[^1] == _latest ? _interval : TimeSpan.Zero);
        _latest = pending[^1];
        _dueAt = now + _interval;
        List<(ulong ChainId, BlockId Block)> found = [];
        try
        {
            foreach ((ulong chainId, ulong number) in pending.Select(static p => (p.ChainId, p.Number)).Distinct().ToArray())
            {
                if (stores.Find(chainId) is { } store && await FindFinalizedAsync(store, number) is { } block)
                    found.Add((chainId, block));
            }
        }
        catch (Exception e) when (TransientErrors.IsTransient(e))
        {
            SharedLog.CallFailed(log, "store", e);
        }

        return found;
    }

    /// <summary>Returns null if the height is not finalized, or its block is not contiguous with the finalized head.</summary>
    private static async Task<BlockId?> FindFinalizedAsync(IBlockStore store, ulong number)
    {
        if (await store.GetHeadAsync(TrustRank.Finalized, CancellationToken.None) is not { } head || number > head.Number)
            return null;
        BlockRange above = new(number, head.Number);
        IReadOnlyList<BlockRun> runs = await store.GetRunsAsync(above, TrustRank.Signed, CancellationToken.None);
        if (runs is not [var run] || run.Range != above || run.LastHash != head.Hash) return null;
        CanonicalEntry? entry = await store.GetCanonicalAsync(number, CancellationToken.None);
        return entry is { } block ? new BlockId(number, block.Hash) : null;
    }
}
