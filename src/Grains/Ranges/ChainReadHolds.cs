using OpSync.Sync.Storing;

namespace OpSync.Grains.Ranges;

/// <summary>
/// Decides which blocks automatic pruning may delete, and which ranges wait for it. See <see cref="ReadHoldPolicy"/>. The caller
/// persists the document.
/// </summary>
internal sealed class ChainReadHolds(ChainDocument document, TimeProvider time)
{
    /// <summary>Maximum number of holds. Beyond it, the two highest are merged, which delays pruning least.</summary>
    private const int HoldsMax = 64;

    /// <summary>Number of blocks that are expected to become due during one hold: 30 minutes at a block time of 1 s.</summary>
    private const ulong DueSoon = 1_800;

    /// <summary>Maximum wait while an open range prevents complete pruning: a few minimal holds, and a pruning pass.</summary>
    private static readonly TimeSpan PartialDrainMax = TimeSpan.FromMinutes(6);

    /// <summary>The pruner calls every minute while it is delayed or running. After this long, no range waits for it.</summary>
    private static readonly TimeSpan PrunerTimeout = TimeSpan.FromMinutes(3);

    private long _prunerCalledAt = time.GetTimestamp();

    /// <summary>When completed ranges must stop delaying pruning; null while they do not delay it.</summary>
    private DateTimeOffset? Limit => document.DelayedPruning?.ExtendedUntil ?? UsualLimit;

    private DateTimeOffset? UsualLimit => document.DelayedPruning?.Since + ReadHoldPolicy.DelayMax;

    /// <summary>True if completed ranges have delayed pruning for so long that new ranges wait for it.</summary>
    public bool IsDraining => Limit - time.GetUtcNow() <= ReadHoldPolicy.DrainTime;

    private ulong LowestOpen =>
        document.Ranges.Where(static r => !r.AwaitsPruning && !r.IsChunk).Select(static r => r.Target.First)
            .Append(ulong.MaxValue).Min();

    /// <summary>
    /// Returns the limit on a range's hold. Null if pruning is not delayed or is far below the range, or if this or another
    /// long-running range keeps its blocks anyway.
    /// </summary>
    public DateTimeOffset? LimitOf(RangeDocument range) =>
        IsLimited(range.First) && !document.Ranges.Exists(r => r.Target.First <= range.First && IsLongRunning(r)) ? Limit : null;

    /// <summary>Returns true if a range that has not started must wait, because its heights are about to be pruned.</summary>
    public bool MustWait(RangeDocument range)
    {
        if (range.Deadline <= time.GetUtcNow()) return false;   // it must start in order to end
        if (range.First < document.PruningBelow) return true;
        if (!IsDraining || range.First >= document.DelayedPruning!.Below) return false;

        DateTimeOffset now = time.GetUtcNow();
        ulong lowestOpen = LowestOpen;
        if (now < Limit || lowestOpen >= document.DelayedPruning.Below) return true;

        // An open range holds its blocks without a limit, so wait only for the pruning of the blocks below it.
        return range.First < lowestOpen && (now - range.Began)?.Duration() < PartialDrainMax
            && document.ReadHolds?.Exists(h => h.First < lowestOpen) == true;
    }

    /// <summary>Adds the hold of a completed range. That of a long-running one extends the limit for all.</summary>
    public void Add(ChainDocument.OpenRange range, DateTimeOffset until)
    {
        if (IsLongRunning(range) && IsLimited(range.Target.First) && until > Limit)
            document.DelayedPruning = document.DelayedPruning! with { ExtendedUntil = until };
        Add(range.Target.First, until);
    }

    /// <summary>Adds a hold on the blocks from a height upward.</summary>
    private void Add(ulong first, DateTimeOffset until)
    {
        // While draining, an expired hold keeps new ranges waiting until the pruner has reserved its blocks.
        if (!IsDraining) RemoveExpired();
        document.ReadHolds ??= [];
        List<ChainDocument.ReadHold> holds = document.ReadHolds;
        holds.Add(new ChainDocument.ReadHold(first, until));
        if (holds.Count <= HoldsMax) return;
        holds.Sort(static (a, b) => a.First.CompareTo(b.First));

        // A hold without a limit must not extend one that has a limit.
        int lower = IsLimited(holds[^1].First) == IsLimited(holds[^2].First) ? HoldsMax - 1 : HoldsMax - 2;
        ChainDocument.ReadHold higher = holds[lower + 1];
        holds.RemoveAt(lower + 1);
        if (higher.Until > holds[lower].Until) holds[lower] = holds[lower] with { Until = higher.Until };
    }

    /// <summary>Reserves those of the due heights that no range needs.</summary>
    /// <param name="lowestChunk">The lowest height that streams keep. They have their own limit, and begin no delay.</param>
    /// <returns>The height below which blocks may be pruned, and whether the document must be persisted.</returns>
    public (ulong End, bool IsChanged) Reserve(BlockRange due, ulong lowestChunk)
    {
        _prunerCalledAt = time.GetTimestamp();
        (DateTimeOffset?, ulong?) before = (Limit, document.PruningBelow);
        RemoveExpired();
        ulong end = due.Last + 1;
        ulong held = document.ReadHolds?.Select(static h => h.First).Append(end).Min() ?? end;

        // While draining, ignore blocks that became due since. A reader that follows the oldest blocks would always hold some.
        ulong below = IsDraining ? Math.Min(end, FindDrainEnd()) : end;
        ulong allowed = Math.Min(Math.Min(held, LowestOpen), lowestChunk);

        // Only a hold begins a delay. Once that has run out, only pruning ends it, even if an open range is in the way now.
        bool isDelayed = (IsDraining ? allowed : held) < below;
        DateTimeOffset now = time.GetUtcNow();
        DateTimeOffset since = document.DelayedPruning?.Since is { } began && began < now ? began : now;
        DateTimeOffset? extended = document.DelayedPruning?.ExtendedUntil;
        if (extended > now + ReadHoldPolicy.Duration) extended = now + ReadHoldPolicy.Duration;   // the clock was ahead
        document.DelayedPruning = isDelayed ? new ChainDocument.PruningDelay(since, below, extended) : null;
        document.PruningBelow = allowed > due.First ? allowed : null;
        return (allowed, before != (Limit, document.PruningBelow));
    }

    /// <summary>Renews or releases the reservation.</summary>
    /// <returns>True if the document must be persisted.</returns>
    public bool Report(bool isRunning)
    {
        _prunerCalledAt = time.GetTimestamp();
        if (isRunning || document.PruningBelow is null) return false;
        document.PruningBelow = null;
        return true;
    }

    /// <summary>Discards the delay and the reservation if the pruner has stopped calling, as it does without a policy.</summary>
    /// <returns>True if the document must be persisted.</returns>
    public bool ExpirePruning()
    {
        if (document is { DelayedPruning: null, PruningBelow: null }) return false;
        if (time.GetElapsedTime(_prunerCalledAt) < PrunerTimeout) return false;
        document.DelayedPruning = null;
        document.PruningBelow = null;
        return true;
    }

    private bool IsLimited(ulong first) => first < document.DelayedPruning?.Below + DueSoon;

    /// <summary>A range that began after the limit never counts, or a series of long ranges would stop pruning forever.</summary>
    private bool IsLongRunning(ChainDocument.OpenRange range) => range is { AwaitsPruning: false, Target.Began: { } began }
        && began < UsualLimit && time.GetUtcNow() - began >= ReadHoldPolicy.LongRunning;

    /// <summary>
    /// Returns the height below which draining frees blocks. It excludes a hold without a limit whose blocks became due sooner
    /// than expected, because new ranges would wait for all of its duration.
    /// </summary>
    private ulong FindDrainEnd()
    {
        DateTimeOffset latest = time.GetUtcNow() + ReadHoldPolicy.DrainTime + ReadHoldPolicy.DurationMin;
        IEnumerable<ulong> unlimited = (document.ReadHolds ?? []).Where(h => h.Until > latest).Select(static h => h.First);
        return unlimited.Append(document.DelayedPruning!.Below).Min();
    }

    /// <summary>Also shortens the holds that were added while the clock was ahead.</summary>
    private void RemoveExpired()
    {
        if (document.ReadHolds is null) return;
        DateTimeOffset now = time.GetUtcNow();
        DateTimeOffset latest = now + ReadHoldPolicy.Duration;
        List<ChainDocument.ReadHold> current =
            [.. document.ReadHolds.Where(h => h.Until > now).Select(h => h.Until > latest ? h with { Until = latest } : h)];
        document.ReadHolds = current.Count > 0 ? current : null;
    }
}
