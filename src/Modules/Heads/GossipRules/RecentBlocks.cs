using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.GossipRules;

/// <summary>A bounded set of the blocks that were added in the last 10 minutes.</summary>
internal sealed class RecentBlocks
{
    /// <summary>More than the 3,000 blocks that a chain with 200 ms blocks produces in the <see cref="Lifetime"/>.</summary>
    private const int Capacity = 4_096;

    /// <summary>A trusted source without P2P reports a block only with its batch, minutes after gossip.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private readonly HashSet<BlockId> _blocks = [];
    private readonly Queue<(BlockId Block, Instant At)> _order = new();

    /// <returns>False if the set already contains the block.</returns>
    public bool Add(BlockId block, Instant now)
    {
        if (Contains(block, now)) return false;
        if (_order.Count == Capacity) _blocks.Remove(_order.Dequeue().Block);
        _order.Enqueue((block, now));
        return _blocks.Add(block);
    }

    public bool Contains(BlockId block, Instant now)
    {
        while (_order.Count > 0 && now - _order.Peek().At > Lifetime) _blocks.Remove(_order.Dequeue().Block);
        return _blocks.Contains(block);
    }
}
