namespace OpSync.Storage.Postgres;

/// <summary>Changed heights that must be reread, split into those inside and outside a range.</summary>
internal sealed class ChangedSpans
{
    private readonly List<BlockRange> _outside = [];
    private readonly Stack<BlockRange> _inside = [];   // the lowest on top

    /// <param name="changes">The changed spans, ordered by first height. They may overlap.</param>
    /// <param name="part">The range being read.</param>
    /// <param name="gapMax">
    /// Spans at most this far apart are merged, because a few extra rows cost less than another statement.
    /// </param>
    public ChangedSpans(IEnumerable<BlockRange> changes, BlockRange part, ulong gapMax = 64)
    {
        List<BlockRange> spans = [];
        foreach (BlockRange change in changes)
        {
            if (spans.Count > 0 && spans[^1] is var last && change.First <= last.Last + gapMax)
                spans[^1] = new BlockRange(last.First, Math.Max(last.Last, change.Last));
            else
                spans.Add(change);
        }

        foreach (BlockRange span in Enumerable.Reverse(spans))
        {
            if (span.First < part.First) _outside.Add(new BlockRange(span.First, Math.Min(span.Last, part.First - 1)));
            if (span.Last > part.Last) _outside.Add(new BlockRange(Math.Max(span.First, part.Last + 1), span.Last));
            if (!span.Overlaps(part)) continue;
            _inside.Push(new BlockRange(Math.Max(span.First, part.First), Math.Min(span.Last, part.Last)));
        }
    }

    /// <summary>The spans not taken yet, inside and outside the range.</summary>
    public IReadOnlyList<BlockRange> Remaining => [.. _inside, .. _outside];

    /// <summary>True if at most this many heights remain in the range.</summary>
    public bool IsWithin(ulong heights)
    {
        foreach (BlockRange span in _inside)
        {
            if (span.Count > heights) return false;
            heights -= span.Count;
        }

        return true;
    }

    /// <summary>Removes and returns the lowest remaining heights in the range; empty if none remain.</summary>
    /// <param name="heights">Maximum number of heights.</param>
    /// <param name="spans">Maximum number of spans.</param>
    public List<BlockRange> Take(ulong heights, int spans)
    {
        List<BlockRange> taken = [];
        while (taken.Count < spans && heights > 0 && _inside.TryPop(out BlockRange next))
        {
            if (next.Count > heights)
            {
                _inside.Push(new BlockRange(next.First + heights, next.Last));
                next = new BlockRange(next.First, next.First + heights - 1);
            }

            taken.Add(next);
            heights -= next.Count;
        }

        return taken;
    }
}
