using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Following;

/// <summary>The canonical rows of a chain by height, optimized for frequent reads at low heights.</summary>
internal sealed class RowTable
{
    /// <summary>Heights from here on are stored sparsely. A stolen key can sign any height, but such blocks are rare.</summary>
    private const ulong DenseMax = 1 << 16;

    private readonly List<CanonicalRow?> _rows = [];
    private readonly SortedDictionary<ulong, CanonicalRow> _high = [];

    public CanonicalRow? this[ulong number]
    {
        get => number < (ulong)_rows.Count ? _rows[(int)number]
            : number >= DenseMax && _high.TryGetValue(number, out CanonicalRow row) ? row : null;
        set
        {
            if (number < DenseMax)
            {
                while ((ulong)_rows.Count <= number) _rows.Add(null);
                _rows[(int)number] = value;
            }
            else if (value is { } row) _high[number] = row;
            else _high.Remove(number);
        }
    }

    /// <summary>Enumerates the rows in a range in ascending order. Dense rows may be modified during enumeration.</summary>
    public IEnumerable<(ulong Number, CanonicalRow Row)> In(BlockRange heights)
    {
        for (ulong n = heights.First; n < (ulong)_rows.Count && n <= heights.Last; n++)
        {
            if (_rows[(int)n] is { } row) yield return (n, row);
        }

        if (_high.Count == 0 || heights.Last < DenseMax) yield break;
        foreach ((ulong n, CanonicalRow row) in _high.Where(r => heights.Contains(r.Key)).ToArray()) yield return (n, row);
    }
}
