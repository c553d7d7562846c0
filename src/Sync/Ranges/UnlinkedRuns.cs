namespace OpSync.Sync.Ranges;

/// <summary>Stored runs below the cursor that are not yet linked to the anchor, in ascending order.</summary>
/// <remarks>No run contains another, so they are sorted by both ends. Adjacent runs whose hashes link are merged.</remarks>
internal sealed class UnlinkedRuns
{
    /// <summary>
    /// Maximum number of runs. Beyond it, the lowest run, which is needed last, is evicted, and its blocks are fetched again.
    /// </summary>
    public const int Max = 4_096;

    private readonly List<BlockRun> _items = [];

    /// <summary>Gets the run that ends highest.</summary>
    public bool TryPeekTop(out BlockRun run)
    {
        run = _items.Count > 0 ? _items[^1] : default;
        return _items.Count > 0;
    }

    /// <summary>Removes the run that ends highest.</summary>
    public void RemoveTop() => _items.RemoveAt(_items.Count - 1);

    /// <summary>Returns true if a run contains this height.</summary>
    public bool Covers(ulong height)
    {
        int at = AtOrAbove(height);
        return at < _items.Count && _items[at].Range.First <= height;
    }

    /// <summary>Counts the heights from <paramref name="first"/> upward that the runs contain.</summary>
    public ulong CountFrom(ulong first)
    {
        ulong count = 0;
        for (int i = AtOrAbove(first); i < _items.Count; i++)
        {
            BlockRange run = _items[i].Range;
            count += run.Last - Math.Max(run.First, first) + 1;
            first = run.Last + 1;   // runs may overlap
        }

        return count;
    }

    /// <summary>
    /// Adds a run, unless a known run covers it. A run with the same last height but a different hash replaces the older one,
    /// because that height may have been reorged.
    /// </summary>
    public void Add(BlockRun run)
    {
        int at = AtOrAbove(run.Range.Last);
        if (at < _items.Count && _items[at].Range.First <= run.Range.First && _items[at] is var known
            && (known.Range.Last != run.Range.Last || known.LastHash == run.LastHash))
        {
            return;
        }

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

    /// <summary>Returns true if the upper run starts directly above the lower one and links to it.</summary>
    public static bool Fits(BlockRun lower, BlockRun upper) =>
        upper.Range.First > 0 && lower.Range.Last == upper.Range.First - 1 && lower.LastHash == upper.FirstParentHash;

    /// <summary>Merges two adjacent, linked runs.</summary>
    public static BlockRun Merge(BlockRun lower, BlockRun upper) =>
        new(new BlockRange(lower.Range.First, upper.Range.Last), upper.LastHash, lower.FirstParentHash);

    /// <summary>Returns the index of the first run that ends at or above a height.</summary>
    private int AtOrAbove(ulong height)
    {
        int low = 0;
        int high = _items.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_items[middle].Range.Last < height) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
