using OpSync.Sync.Storing;

namespace OpSync.SimulationKit.Following;

/// <summary>The canonical rows of a chain by height. They are stored in pages, so a chain may start at any height.</summary>
internal sealed class RowTable
{
    private const ulong PageLength = 1_024;

    private readonly SortedList<ulong, List<CanonicalRow?>> _pages = [];
    private (ulong Index, List<CanonicalRow?>? Rows) _recent;   // most accesses are to consecutive heights

    public CanonicalRow? this[ulong number]
    {
        get
        {
            int offset = (int)(number % PageLength);
            return FindPage(number / PageLength) is { } page && offset < page.Count ? page[offset] : null;
        }

        set
        {
            int offset = (int)(number % PageLength);
            if (FindPage(number / PageLength) is not { } page)
            {
                page = [];
                _pages.Add(number / PageLength, page);
            }

            while (page.Count <= offset) page.Add(null);
            page[offset] = value;
        }
    }

    /// <summary>Enumerates the rows in a range in ascending order. Existing rows may be modified during enumeration.</summary>
    public IEnumerable<(ulong Number, CanonicalRow Row)> In(BlockRange heights)
    {
        int index = _pages.Count;
        while (index > 0 && _pages.GetKeyAtIndex(index - 1) >= heights.First / PageLength) index--;
        for (; index < _pages.Count; index++)
        {
            ulong start = _pages.GetKeyAtIndex(index) * PageLength;
            List<CanonicalRow?> page = _pages.GetValueAtIndex(index);
            for (int offset = (int)(Math.Max(heights.First, start) - start); offset < page.Count; offset++)
            {
                ulong number = start + (ulong)offset;
                if (number > heights.Last) yield break;
                if (page[offset] is { } row) yield return (number, row);
            }
        }
    }

    private List<CanonicalRow?>? FindPage(ulong index)
    {
        if (_recent.Rows is null || _recent.Index != index) _recent = (index, _pages.GetValueOrDefault(index));
        return _recent.Rows;
    }
}
