using OpSync.Codec.Primitives;
using OpSync.Sync.Storing;

namespace OpSync.Modules.Heads.Tip;

/// <summary>
/// The recent signed blocks of one chain, in memory. The clients of a silo are extended from it without the store or a grain.
/// </summary>
/// <remarks>Thread-safe. The oldest blocks are evicted first.</remarks>
internal sealed class TipBuffer
{
    /// <summary>Maximum number of blocks: over 3 minutes of 200 ms blocks, which covers the restart of a client.</summary>
    public const int BlocksMax = 1_024;

    /// <summary>Maximum size of the blocks in their stored form.</summary>
    public const int BytesMax = 32 << 20;

    /// <summary>Longest gap that is fetched block by block. A longer one is left to backfill.</summary>
    public const int GapMax = 128;

    private readonly Lock _lock = new();
    private readonly TipAncestry _ancestry = new();
    private readonly Dictionary<BlockId, StoredBlock> _blocks = [];
    private readonly Dictionary<BlockId, List<StoredBlock>> _children = [];
    private readonly Queue<StoredBlock> _order = new();
    private long _bytes;
    private ulong _lastEvicted;   // fetching at or below this height would evict newer blocks in turn
    private Extent? _extent;   // null after each change

    /// <summary>Raised after a block was added, on the thread that added it.</summary>
    public event Action? BlockAdded;

    /// <summary>The highest tip of a branch that is not barred, or null.</summary>
    public BlockId? Newest
    {
        get
        {
            lock (_lock) return Measure().Newest;
        }
    }

    /// <summary>Size of the blocks in their stored form.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Evicts the oldest block to make room for other chains. The last block stays.</summary>
    /// <returns>False if nothing was evicted.</returns>
    public bool TryEvictOldest()
    {
        lock (_lock)
        {
            if (_order.Count <= 1) return false;
            EvictOldest();
            _extent = null;
            return true;
        }
    }

    /// <summary>Adds a block that the sequencer has signed, or an ancestor of such a block.</summary>
    public void Add(StoredBlock block)
    {
        lock (_lock)
        {
            if (block.Number == 0 || !_blocks.TryAdd(block.Id, block)) return;
            _children.TryAdd(ParentOf(block), []);
            _children[ParentOf(block)].Add(block);
            _order.Enqueue(block);
            _bytes += block.Wire.Length;
            while (_order.Count > BlocksMax || _bytes > BytesMax) EvictOldest();
            _ancestry.Add(block.Id, block.ParentHash);
            _extent = null;
        }

        BlockAdded?.Invoke();
    }

    /// <summary>Records the latest result of fork choice. Until the first call, every block is barred.</summary>
    public void SetView(ForkChoiceView view)
    {
        lock (_lock)
        {
            if (view.IsPersisted && _ancestry.View is not null) return;   // a view in memory is at least as recent
            _ancestry.SetView(view);
            _extent = null;
        }
    }

    /// <summary>Relates a block to fork choice. A block is barred unless it or one of its children is buffered.</summary>
    public TipRelation Relate(BlockId block)
    {
        lock (_lock)
        {
            return _blocks.ContainsKey(block) || _children.ContainsKey(block) ? _ancestry.Relate(block) : TipRelation.Barred;
        }
    }

    /// <summary>Returns a block, barred or not; null if it is not buffered.</summary>
    public StoredBlock? Find(BlockId block)
    {
        lock (_lock) return _blocks.GetValueOrDefault(block);
    }

    /// <summary>Returns a child that is not barred, or null. Among siblings, an ancestor of <see cref="Newest"/> wins.</summary>
    /// <param name="except">Blocks that must not be returned.</param>
    public StoredBlock? FindChild(BlockId parent, params IReadOnlyList<BlockId> except)
    {
        lock (_lock)
        {
            if (!_children.TryGetValue(parent, out List<StoredBlock>? children)) return null;
            StoredBlock? best = null;
            foreach (StoredBlock child in children)
            {
                if (except.Contains(child.Id) || _ancestry.Relate(child.Id) == TipRelation.Barred) continue;
                if (best is null || LeadsToNewest(child.Id)) best = child;
            }

            return best;
        }
    }

    /// <summary>True if the highest signed block is above a head, on another branch that is not excluded.</summary>
    public bool NeedsReorg(BlockId head)
    {
        lock (_lock)
        {
            if (_order.MaxBy(static b => b.Number) is not { } highest || highest.Number <= head.Number) return false;
            return _ancestry.AreOnSameBranch(highest.Id, head) == false
                && _ancestry.View?.Excluded.All(root => _ancestry.AreOnSameBranch(highest.Id, root) == false) == true;
        }
    }

    /// <summary>True if the highest signed block extends the stored top, or is that top and supersedes a client's head.</summary>
    public bool Confirms(BlockId top, BlockId head)
    {
        lock (_lock)
        {
            if (_order.MaxBy(static b => b.Number) is not { } highest) return false;
            if (highest.Id == top) return _blocks.ContainsKey(head) && NeedsReorg(head);
            return highest.Number > top.Number && _ancestry.AreOnSameBranch(highest.Id, top) == true;
        }
    }

    /// <summary>True if the buffer has, or may soon have, the block after a height.</summary>
    public bool Covers(ulong number)
    {
        lock (_lock) return Measure() is var extent && number + 1 >= extent.Lowest && number <= extent.Highest + GapMax;
    }

    /// <summary>Returns the missing parents of buffered blocks that are above a short gap, the most recent first.</summary>
    public List<BlockId> FindMissing()
    {
        lock (_lock)
        {
            if (_ancestry.View is not { } view) return [];
            ulong stored = (view.Stored ?? view.Head).Number;

            // An old gap above the stored chain still holds up the clients. Any other is probably on an abandoned branch.
            IEnumerable<BlockId> parents = _order.Reverse().Select(ParentOf).Where((p, age) => age < GapMax || p.Number > stored);

            // A persisted view does not show where the clients stopped, so up to half of the buffer is filled below the tip.
            bool fillsAll = view.IsPersisted && _order.Count < BlocksMax / 2 && _bytes < BytesMax / 2;
            return [.. parents.Where(p => !_blocks.ContainsKey(p) && p.Number > _lastEvicted && (fillsAll || IsInShortGap(p)))];

            bool IsInShortGap(BlockId missing) => _order
                .Select(static b => b.Number).Append(stored)
                .Any(below => below < missing.Number && missing.Number - below <= GapMax);
        }
    }

    private static BlockId ParentOf(StoredBlock block) => new(block.Number - 1, block.ParentHash);

    private bool LeadsToNewest(BlockId block) =>
        Measure().Newest is { } newest && _ancestry.AreOnSameBranch(block, newest) == true;

    private void EvictOldest()
    {
        StoredBlock oldest = _order.Dequeue();
        _blocks.Remove(oldest.Id);
        _lastEvicted = oldest.Number;
        _bytes -= oldest.Wire.Length;
        List<StoredBlock> siblings = _children[ParentOf(oldest)];
        siblings.Remove(oldest);
        if (siblings.Count == 0) _children.Remove(ParentOf(oldest));
    }

    private Extent Measure()
    {
        if (_extent is { } known) return known;
        ulong lowest = ulong.MaxValue;
        ulong highest = 0;
        BlockId? newest = null;
        foreach (StoredBlock block in _order)
        {
            lowest = Math.Min(lowest, block.Number);
            highest = Math.Max(highest, block.Number);

            // Only the tips of branches are related, because each query walks down to the selected head.
            if (block.Number <= newest?.Number || _children.ContainsKey(block.Id)) continue;
            if (_ancestry.Relate(block.Id) != TipRelation.Barred) newest = block.Id;
        }

        return _extent = new Extent(lowest, highest, newest);
    }

    private sealed record Extent(ulong Lowest, ulong Highest, BlockId? Newest);
}
