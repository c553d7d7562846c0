namespace OpSync.Sync.Ranges;

/// <summary>The anchors of one chain: at most one per height, with the highest rank that confirmed it.</summary>
/// <remarks>
/// Anchors of caller rank are not stored here. A finalized anchor is never replaced. Beyond <see cref="AnchorsMax"/>, the least
/// useful anchor is evicted. Not thread-safe.
/// </remarks>
public sealed class AnchorSet
{
    /// <summary>Maximum number of anchors. Beyond it, the lowest anchor of the lowest rank is evicted.</summary>
    public const int AnchorsMax = 1_024;

    private readonly SortedList<ulong, Anchor> _anchors = [];

    /// <summary>
    /// Restores persisted anchors. Entries below chain rank, or that lose a conflict with an earlier entry, are skipped.
    /// </summary>
    public AnchorSet(IEnumerable<Anchor> restored)
    {
        ArgumentNullException.ThrowIfNull(restored);
        foreach (Anchor anchor in restored)
        {
            if (anchor.IsChainRank) Add(anchor, "", out _);
        }
    }

    /// <summary>Creates an empty set.</summary>
    public AnchorSet()
        : this([])
    {
    }

    /// <summary>All anchors, ascending by height.</summary>
    public IReadOnlyList<Anchor> Anchors => [.. _anchors.Values];

    /// <summary>Adds or confirms an anchor, or reports a conflict.</summary>
    /// <param name="anchor">An anchor of chain rank.</param>
    /// <param name="source">The anchor's origin, for the conflict report.</param>
    /// <param name="conflict">
    /// The conflict, if the height had another hash: <c>Expected</c> is the hash that is kept, and <c>Found</c> the one that is
    /// discarded.
    /// </param>
    /// <exception cref="ArgumentException">The anchor is below chain rank.</exception>
    public AnchorAddResult Add(Anchor anchor, string source, out HashConflict? conflict)
    {
        if (!anchor.IsChainRank)
            throw new ArgumentException($"{anchor.Rank} is not a valid rank for a chain anchor.", nameof(anchor));
        conflict = null;
        if (!_anchors.TryGetValue(anchor.Number, out Anchor known))
        {
            _anchors.Add(anchor.Number, anchor);
            return _anchors.Count > AnchorsMax && DropLeast() == anchor.Number ? AnchorAddResult.Full : AnchorAddResult.Added;
        }

        if (known.Hash == anchor.Hash)
        {
            if (anchor.Rank > known.Rank) _anchors[anchor.Number] = anchor;
            return AnchorAddResult.Confirmed;
        }

        if (anchor.Rank <= known.Rank)
        {
            conflict = new HashConflict(anchor.Number, known.Hash, anchor.Hash, source);
            return AnchorAddResult.Contradicted;
        }

        conflict = new HashConflict(anchor.Number, anchor.Hash, known.Hash, source);
        _anchors[anchor.Number] = anchor;
        return AnchorAddResult.Repointed;
    }

    /// <summary>Removes the anchor at a height.</summary>
    public void Remove(ulong number) => _anchors.Remove(number);

    /// <summary>
    /// Returns the best anchor for a range, or null: among those at its last height or up to
    /// <see cref="RangeTarget.AnchorDistanceMax"/> above, the one with the highest rank, and then the nearest.
    /// </summary>
    public Anchor? Covering(BlockRange range)
    {
        Anchor? best = null;
        for (int i = FirstAtOrAbove(range.Last); i < _anchors.Count; i++)
        {
            Anchor anchor = _anchors.Values[i];
            if (anchor.Number - range.Last > RangeTarget.AnchorDistanceMax) break;
            if (best is null || anchor.Rank > best.Value.Rank) best = anchor;
        }

        return best;
    }

    /// <summary>The anchor of a height, or null.</summary>
    public Anchor? At(ulong number) => _anchors.TryGetValue(number, out Anchor anchor) ? anchor : null;

    /// <summary>The highest anchor of this rank or a higher one, or null: for <see cref="TrustRank.Finalized"/> the finalized
    /// head.</summary>
    public Anchor? Head(TrustRank rankMin)
    {
        for (int i = _anchors.Count - 1; i >= 0; i--)
        {
            if (_anchors.Values[i].Rank >= rankMin) return _anchors.Values[i];
        }

        return null;
    }

    private ulong DropLeast()
    {
        int least = 0;
        for (int i = 1; i < _anchors.Count; i++)
        {
            if (_anchors.Values[i].Rank < _anchors.Values[least].Rank) least = i;
        }

        ulong number = _anchors.Keys[least];
        _anchors.RemoveAt(least);
        return number;
    }

    private int FirstAtOrAbove(ulong number)
    {
        int low = 0;
        int high = _anchors.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (_anchors.Keys[middle] < number) low = middle + 1;
            else high = middle;
        }

        return low;
    }
}
