using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Following;

/// <summary>The parents of the blocks that a gateway has read most recently, on any branch. Thread-safe.</summary>
/// <remarks>A block's parent never changes, so a reorg invalidates nothing. A head's ancestors are canonical.</remarks>
internal sealed class RecentBlocks
{
    /// <summary>Maximum number of blocks, which take about 2 MB.</summary>
    private const int CountMax = 16_384;

    private readonly Lock _lock = new();
    private readonly Dictionary<BlockId, Hash32> _parents = [];
    private readonly Queue<BlockId> _order = [];
    private ulong _highest;

    /// <summary>Records the parent of a verified block, and forgets the earliest record if necessary.</summary>
    public void Add(BlockId block, Hash32 parent)
    {
        lock (_lock)
        {
            if (block.Number == 0 || !_parents.TryAdd(block, parent)) return;
            _order.Enqueue(block);
            _highest = Math.Max(_highest, block.Number);
            if (_order.Count > CountMax) _parents.Remove(_order.Dequeue());
        }
    }

    /// <summary>Returns a block's parent, or null if it is not known.</summary>
    public BlockId? FindParent(BlockId block)
    {
        lock (_lock) return _parents.TryGetValue(block, out Hash32 parent) ? new BlockId(block.Number - 1, parent) : null;
    }

    /// <summary>Returns how many ancestors of an unknown block are worth reading. A new head extends known blocks.</summary>
    public int CountUnknown(BlockId block, int countMax)
    {
        lock (_lock) return block.Number > _highest ? (int)Math.Min(block.Number - _highest, (ulong)countMax) : countMax;
    }
}
