namespace OpSync.Storage.Postgres;

/// <summary>Heights that have to be looked at again, in a part of a chain and outside of it.</summary>
internal sealed class ChangedSpans
{
    private readonly List<BlockRange> _outside = [];
    private readonly Stack<BlockRange> _inside = [];   // the lowest on top

    /// <param name="changes">Ascending by their first height; they may overlap.</param>
    /// <param name="part">The part of the chain that is looked at.</param>
    /// <param name="gapMax">Spans that are no farther apart become one: a few rows more cost less than another statement.</param>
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

    /// <summary>What was not taken, in the part and outside of it.</summary>
    public IReadOnlyList<BlockRange> Remaining => [.. _inside, .. _outside];

    /// <summary>Whether no more heights than this are left in the part.</summary>
    public bool IsWithin(ulong heights)
    {
        foreach (BlockRange span in _inside)
        {
            if (span.Count > heights) return false;
            heights -= span.Count;
        }

        return true;
    }

    /// <summary>Takes the lowest heights of the part; none when nothing is left.</summary>
    /// <param name="heights">At most so many.</param>
    /// <param name="spans">In at most so many spans.</param>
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
