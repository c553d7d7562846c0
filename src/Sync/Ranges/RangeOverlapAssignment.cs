namespace OpSync.Sync.Ranges;

/// <summary>What an open range wants.</summary>
/// <param name="Priority">Greater is more urgent.</param>
/// <param name="IsPaused">While paused, it fetches nothing and waits for nobody.</param>
public sealed record RangeDemand(string Id, RangeTarget Target, int Priority, bool IsPaused)
{
    /// <summary>The heights up to its anchor.</summary>
    public BlockRange Heights { get; } = new(Target.Range.First, Target.Anchor.Number);

    /// <summary>True if one of the two may wait for blocks of the other.</summary>
    /// <remarks>Both use the chain's anchors or name the same anchor block. So no range waits for blocks that its own anchor
    /// might not confirm.</remarks>
    public bool Shares(RangeDemand other) =>
        !IsPaused && !other.IsPaused && Heights.Overlaps(other.Heights)
        && ((Target.Anchor.IsChainRank && other.Target.Anchor.IsChainRank) || Target.Anchor.Block == other.Target.Anchor.Block);
}

/// <summary>Who fetches which heights among the open ranges of a chain, so that what several want is fetched once: a range leaves
/// to an earlier one what that one wants too.</summary>
/// <remarks>
/// <code>
/// wanted by A (earlier)      [==============]
/// wanted by B                       [==============]
/// B fetches                                 [======]     and finds the rest in the store
/// </code>
/// Ranges with an anchor of the chain come before those that have theirs from a caller, however old these are: a caller's blocks
/// are shown to nobody else, and peers that lie to it are not charged.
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

    /// <summary>The heights that a range must not ask for: <see cref="RangeEvent.Withheld"/>. They may overlap.</summary>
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
