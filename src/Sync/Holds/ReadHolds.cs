using OpSync.Sync.Chains;
using OpSync.Sync.Storing;

namespace OpSync.Sync.Holds;

/// <summary>The hold of a completed range on the blocks from a height upward.</summary>
internal sealed record ReadHold(ulong First, DateTimeOffset Until);

/// <summary>Adds, limits and expires the holds of completed ranges. <see cref="ReadHoldPolicy"/> has their timeline.</summary>
internal sealed class ReadHolds(ChainState state)
{
    /// <summary>Maximum number of holds. Beyond it, the two highest are merged, which delays pruning least.</summary>
    private const int HoldsMax = 64;

    /// <summary>Number of blocks that are expected to become due during one hold: 30 minutes at a block time of 1 s.</summary>
    private const ulong DueSoon = 1_800;

    /// <summary>When completed ranges must stop delaying pruning; null while they do not delay it.</summary>
    public DateTimeOffset? Limit => state.ReadDelay?.ExtendedUntil ?? UsualLimit;

    private DateTimeOffset? UsualLimit => state.ReadDelay?.Since + ReadHoldPolicy.DelayMax;

    /// <summary>
    /// Returns the limit on the hold of a range that begins at a height. Null if pruning is not delayed or is far below the
    /// range, or if this or another long-running range keeps its blocks anyway.
    /// </summary>
    public DateTimeOffset? LimitOf(ulong first, DateTimeOffset now) =>
        IsLimited(first) && !state.Ranges.Exists(r => r.Heights.First <= first && IsLongRunning(r, now)) ? Limit : null;

    /// <summary>Adds the hold of a completed range. That of a long-running one extends the limit for all.</summary>
    public void Add(OpenRange range, DateTimeOffset until, DateTimeOffset now)
    {
        if (IsLongRunning(range, now) && IsLimited(range.Heights.First) && until > Limit)
            state.ReadDelay = state.ReadDelay! with { ExtendedUntil = until };

        // While pruning is overdue, an expired hold keeps new ranges waiting until the pruner has reserved its blocks.
        if (state.ReadDelay?.IsOverdue(HoldKind.CompletedRange, now) != true) RemoveExpired(now);
        List<ReadHold> holds = state.ReadHolds;
        holds.Add(new ReadHold(range.Heights.First, until));
        if (holds.Count <= HoldsMax) return;
        holds.Sort(static (a, b) => a.First.CompareTo(b.First));

        // A hold without a limit must not extend one that has a limit.
        int lower = IsLimited(holds[^1].First) == IsLimited(holds[^2].First) ? HoldsMax - 1 : HoldsMax - 2;
        ReadHold higher = holds[lower + 1];
        holds.RemoveAt(lower + 1);
        if (higher.Until > holds[lower].Until) holds[lower] = holds[lower] with { Until = higher.Until };
    }

    /// <summary>Also shortens the holds that were added while the clock was ahead.</summary>
    public void RemoveExpired(DateTimeOffset now)
    {
        DateTimeOffset latest = now + ReadHoldPolicy.Duration;
        state.ReadHolds =
            [.. state.ReadHolds.Where(h => h.Until > now).Select(h => h.Until > latest ? h with { Until = latest } : h)];
    }

    /// <summary>
    /// Returns the height below which overdue pruning frees blocks. It excludes a hold without a limit whose blocks became due
    /// sooner than expected, because new ranges would wait for all of its duration.
    /// </summary>
    public ulong FindOverdueEnd(DateTimeOffset now)
    {
        DateTimeOffset latest = now + ReadHoldPolicy.DrainTime + ReadHoldPolicy.DurationMin;
        return state.ReadHolds.Where(h => h.Until > latest).Select(static h => h.First).Append(state.ReadDelay!.Below).Min();
    }

    private bool IsLimited(ulong first) => first < state.ReadDelay?.Below + DueSoon;

    /// <summary>A range that began after the limit never counts, or a series of long ranges would stop pruning forever.</summary>
    private bool IsLongRunning(OpenRange range, DateTimeOffset now) => range is { AwaitsPruning: false, Began: { } began }
        && began < UsualLimit && now - began >= ReadHoldPolicy.LongRunning;
}
