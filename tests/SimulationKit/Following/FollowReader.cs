using OpSync.Codec.Primitives;
using OpSync.Sync.Heads;

namespace OpSync.SimulationKit.Following;

/// <summary>Somebody who hears of new heads, as subscribers to <c>newHeads</c> and streams do, and keeps a copy of the chain from
/// that alone.</summary>
internal sealed class FollowReader
{
    private readonly List<BlockId> _copy = [];
    private BlockId? _told;
    private long _seen;

    /// <summary>The chain says how it stands.</summary>
    /// <exception cref="SimulationException">The copy is not what the store has.</exception>
    public void Hear(LegacyFollowState record, StoredChain store)
    {
        if (record.ContiguousHead is not { } stored) return;
        ulong from = record.From ?? stored.Number, next = _told is { } told ? told.Number + 1 : from;
        foreach (Reorg one in record.Reorgs.Where(r => r.Sequence > _seen && r.Left.Number >= from))
            next = Math.Min(next, Math.Max(one.First, from));
        if (next > stored.Number && stored == _told) return;
        for (ulong n = next; n <= stored.Number; n++)
        {
            if (store.Find(n) is not { Rank: >= TrustRank.Signed }) return;   // it has changed again: the next word is on its way
        }

        _copy.RemoveAll(b => b.Number >= next || b.Number < from);
        for (ulong n = next; n <= stored.Number; n++) _copy.Add(new BlockId(n, store.Find(n)!.Value.Hash));
        (_told, _seen) = (stored, record.Reorgs is [.., var latest] ? latest.Sequence : 0);
        foreach ((ulong n, Hash32 hash) in _copy)
        {
            if (store.Find(n) is { Rank: >= TrustRank.Signed } entry && entry.Hash != hash)
                throw new SimulationException($"told readers that block {n} is {hash}, and never that it is {entry.Hash} now");
        }
    }
}
