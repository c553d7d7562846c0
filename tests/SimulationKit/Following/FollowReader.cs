using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.SimulationKit.Following;

/// <summary>
/// A subscriber that reconstructs the chain from head notifications alone, like a <c>newHeads</c> or stream client.
/// </summary>
internal sealed class FollowReader
{
    private readonly List<BlockId> _copy = [];
    private BlockId? _lastNotified;
    private long _seen;

    /// <summary>Applies a status update from the chain.</summary>
    /// <exception cref="SimulationException">The reconstructed chain differs from the store.</exception>
    public void OnUpdate(ChainHeads heads, PersistedHeadState record, StoredChain store)
    {
        if (heads.ContiguousHead is not { } stored) return;
        ulong from = record.From ?? stored.Number, next = _lastNotified is { } lastNotified ? lastNotified.Number + 1 : from;
        foreach (Reorg one in record.Reorgs.Where(r => r.Sequence > _seen && r.Left.Number >= from))
            next = Math.Min(next, Math.Max(one.First, from));
        if (next > stored.Number && stored == _lastNotified) return;
        for (ulong n = next; n <= stored.Number; n++)
        {
            // The chain changed again; another update will follow.
            if (store.Find(n) is not { Rank: >= TrustRank.Signed }) return;
        }

        _copy.RemoveAll(b => b.Number >= next || b.Number < from);
        for (ulong n = next; n <= stored.Number; n++) _copy.Add(new BlockId(n, store.Find(n)!.Value.Hash));
        (_lastNotified, _seen) = (stored, record.Reorgs is [.., var latest] ? latest.Sequence : 0);
        foreach ((ulong n, Hash32 hash) in _copy)
        {
            if (store.Find(n) is { Rank: >= TrustRank.Signed } entry && entry.Hash != hash)
                throw new SimulationException($"announced block {n} as {hash}, but never its replacement {entry.Hash}");
        }
    }
}
