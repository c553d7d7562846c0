namespace OpSync.Sync.Ranges;

/// <summary>Islands below the cursor that are not linked to the anchor yet, ascending.</summary>
/// <remarks>None contains another, so they ascend by both ends. Neighbours whose hashes fit are merged.</remarks>
internal sealed class UnlinkedRuns
{
    /// <summary>Islands remembered; beyond it the lowest, which is needed last, is forgotten and its blocks are fetched
    /// again.</summary>
    public const int Max = 4_096;

    private readonly List<BlockRun> _items = [];

    /// <summary>The island with the highest top.</summary>
    public bool TryPeekTop(out BlockRun run)
    {
        run = _items.Count > 0 ? _items[^1] : default;
        return _items.Count > 0;
    }

    /// <summary>Removes the island with the highest top.</summary>
    public void RemoveTop() => _items.RemoveAt(_items.Count - 1);

    /// <summary>True if an island holds this height.</summary>
    public bool Covers(ulong height)
    {
        int at = AtOrAbove(height);
        return at < _items.Count && _items[at].Range.First <= height;
    }

    /// <summary>Adds an island, unless a known one covers it. One with the same top and another hash replaces the older, since
    /// the store may have re-pointed that height.</summary>
    public void Add(BlockRun run)
    {
        int at = AtOrAbove(run.Range.Last);
        if (at < _items.Count && _items[at].Range.First <= run.Range.First && _items[at] is var known
            && (known.Range.Last != run.Range.Last || known.LastHash == run.LastHash)) return;

        if (at < _items.Count && _items[at].Range.Last == run.Range.Last) _items.RemoveAt(at);
        while (at > 0 && _items[at - 1].Range.First >= run.Range.First) _items.RemoveAt(--at);

        if (at < _items.Count && Fits(run, _items[at]))
        {
            run = Merge(run, _items[at]);
            _items.RemoveAt(at);
        }

        if (at > 0 && Fits(_items[at - 1], run))
        {
            run = Merge(_items[at - 1], run);
            _items.RemoveAt(--at);
        }

        _items.Insert(at, run);
        if (_items.Count > Max) _items.RemoveAt(0);
    }

    /// <summary>True if the upper island stands directly on the lower and links to it.</summary>
    public static bool Fits(BlockRun lower, BlockRun upper) =>
        upper.Range.First > 0 && lower.Range.Last == upper.Range.First - 1 && lower.LastHash == upper.FirstParentHash;

    /// <summary>Two fitting islands as one.</summary>
    public static BlockRun Merge(BlockRun lower, BlockRun upper) =>
        new(new BlockRange(lower.Range.First, upper.Range.Last), upper.LastHash, lower.FirstParentHash);

    /// <summary>Place of the first island whose top is at or above a height.</summary>
    private int AtOrAbove(ulong height)
    {
        int low = 0, high = _items.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_items[middle].Range.Last < height) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
