namespace OpSync.Sync.Ranges;

/// <summary>The demand of an open range.</summary>
/// <param name="Priority">Higher is more urgent.</param>
/// <param name="IsPaused">A paused range fetches nothing and waits for no other range.</param>
public sealed record RangeDemand(string Id, RangeTarget Target, int Priority, bool IsPaused)
{
    /// <summary>The heights up to its anchor.</summary>
    public BlockRange Heights { get; } = new(Target.Range.First, Target.Anchor.Number);

    /// <summary>Returns true if one of the two ranges may wait for blocks from the other.</summary>
    /// <remarks>
    /// Both must have anchors of chain rank, or the same anchor block, so that no range waits for blocks that its own anchor
    /// might not confirm.
    /// </remarks>
    public bool Shares(RangeDemand other) =>
        !IsPaused && !other.IsPaused && Heights.Overlaps(other.Heights)
        && ((Target.Anchor.IsChainRank && other.Target.Anchor.IsChainRank) || Target.Anchor.Block == other.Target.Anchor.Block);

    /// <summary>Returns true if this range should fetch the heights that it has in common with an earlier range.</summary>
    /// <remarks>
    /// Ranges descend from their anchors. A less urgent one that starts higher would first fetch everything above this range. One
    /// that starts lower reaches the common heights first, so it keeps them and inherits this range's priority. A gap
    /// of the fleet overtakes that one too, or a caller could use the fleet's share for all its lower heights.
    /// </remarks>
    public bool Overtakes(RangeDemand earlier) => Priority > earlier.Priority && Heights.Overlaps(earlier.Heights)
        && (Heights.Last <= earlier.Heights.Last || RangePriority.IsFleet(Priority));
}

/// <summary>
/// Assigns overlapping heights among a chain's open ranges, so that each is fetched once: a range leaves shared heights to the
/// earlier range.
/// </summary>
/// <remarks>
/// <code>
/// wanted by A (earlier)      [==============]
/// wanted by B                       [==============]
/// B fetches                                 [======]     and finds the others in the store
/// </code>
/// Ranges with an anchor of chain rank precede those with a caller's anchor, regardless of age, because a caller's blocks are not
/// visible to other ranges, and peers that send it wrong blocks are not penalized.
/// </remarks>
/// <param name="open">The open ranges, the earliest first.</param>
public sealed class RangeOverlapAssignment(IEnumerable<RangeDemand> open)
{
    private readonly RangeDemand[] _ranges = [.. open.OrderBy(static r => !r.Target.Anchor.IsChainRank)];

    /// <summary>The earlier ranges that a range leaves heights to.</summary>
    public IEnumerable<RangeDemand> Before(string id) =>
        Find(id) is var at and >= 0 ? _ranges.Take(at).Where(r => r.Shares(_ranges[at])) : [];

    /// <summary>The later ranges that leave heights to this one.</summary>
    public IEnumerable<RangeDemand> Behind(string id) =>
        Find(id) is var at and >= 0 ? _ranges.Skip(at + 1).Where(r => r.Shares(_ranges[at])) : [];

    /// <summary>
    /// Returns the heights that a range must not request, for <see cref="RangeEvent.Withheld"/>. The spans may overlap.
    /// </summary>
    public BlockRange[] WithheldFrom(RangeDemand range) => [.. Before(range.Id).Select(r => new BlockRange(
        Math.Max(r.Heights.First, range.Heights.First), Math.Min(r.Heights.Last, range.Heights.Last)))];

    /// <summary>The priority of a range, or that of the most urgent one that waits for it, directly or not.</summary>
    public int PriorityOf(RangeDemand range)
    {
        List<RangeDemand> waiting = [range];
        foreach (RangeDemand later in _ranges.Skip(Find(range.Id) + 1))
        {
            if (waiting.Exists(later.Shares)) waiting.Add(later);
        }

        return waiting.Max(static r => r.Priority);
    }

    private int Find(string id) => Array.FindIndex(_ranges, r => r.Id == id);
}
