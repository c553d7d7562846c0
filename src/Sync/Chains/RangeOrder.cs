using OpSync.Sync.Ranges;

namespace OpSync.Sync.Chains;

/// <summary>Orders a chain's open ranges. Of several ranges that need a height, the earliest one fetches it.</summary>
/// <remarks>Ranges are in order of age, except for urgent ones, which move ahead, and stuck ones, which move back.</remarks>
internal sealed class RangeOrder(ChainState state)
{
    private const string WithdrawalWait = "The range's anchor was withdrawn. OpSync is selecting another.";

    private string? _diskWait;
    private string? _quotaWait;

    /// <summary>The current assignment of heights to ranges.</summary>
    public RangeOverlapAssignment Overlaps => new(state.Ranges.Select(DemandOf));

    /// <summary>Returns why a range may add nothing to the store, or null. Only callers' ranges wait.</summary>
    public string? StoreWaitOf(OpenRange range)
    {
        if (!range.Rules.IsForCaller) return null;
        if (range.IsAnchorWithdrawn) return WithdrawalWait;
        return _diskWait ?? (RangeOwners.IsUnderQuota(range) ? _quotaWait : null);
    }

    /// <summary>Starts or ends the callers' wait for disk space. A waiting range leaves its heights to the others.</summary>
    /// <returns>True if that is a change.</returns>
    public bool SetDiskWait(string? reason) => SetWait(ref _diskWait, reason, static r => r.Rules.IsForCaller);

    /// <summary>Does the same for the ranges to which the caller quota applies.</summary>
    public bool SetQuotaWait(string? reason) => SetWait(ref _quotaWait, reason, RangeOwners.IsUnderQuota);

    /// <summary>Returns the heights that other ranges fetch for a range, and its effective priority.</summary>
    public (BlockRange[] Withheld, int Priority) AssignmentOf(OpenRange range)
    {
        RangeOverlapAssignment overlaps = Overlaps;
        RangeDemand demand = DemandOf(range);
        IEnumerable<BlockRange> withheld = overlaps.WithheldFrom(demand);
        if (range.TriesAnchor) withheld = withheld.SelectMany(s => s.Last == demand.Heights.Last ? CutTop(s) : [s]);
        return ([.. withheld], overlaps.PriorityOf(demand));

        static BlockRange[] CutTop(BlockRange span) => span.Count == 1 ? [] : [new BlockRange(span.First, span.Last - 1)];
    }

    /// <summary>Returns why the range for which a range waits, directly or not, is stalled; null if it is not.</summary>
    public string? FindAwaitedStall(OpenRange range)
    {
        RangeProgress? progress = LatestOf(range);
        if (progress?.Stall != StallReason.WaitingForOtherRange) return null;

        // A range waits only for earlier ones, so this ends.
        RangeOverlapAssignment overlaps = Overlaps;
        while (progress is { Stall: StallReason.WaitingForOtherRange, Cursor: { } needed })
        {
            if (overlaps.Before(range.Id).FirstOrDefault(r => r.Heights.Contains(needed)) is not { } awaited) return null;
            range = state.Find(awaited.Id)!;
            progress = LatestOf(range);
        }

        return progress is { Stall: not StallReason.None } ? progress.StallText : null;

        // The context is sent with a poll, whose response is still outstanding.
        static RangeProgress? LatestOf(OpenRange open) => open.Progress ?? open.PreviousProgress;
    }

    /// <summary>Puts a range behind all others, as if it had been opened last.</summary>
    public void PutLast(OpenRange range)
    {
        state.Ranges.Remove(range);
        state.Ranges.Add(range);
    }

    /// <summary>Updates the order after a range was opened or resumed, or its priority has changed.</summary>
    public void Prioritize(OpenRange range)
    {
        MoveAhead(range);

        // More urgent ranges may now be behind it. The most urgent one moves last, so that no other passes it.
        OpenRange[] behind = [.. state.Ranges.Skip(state.Ranges.IndexOf(range) + 1)];
        foreach (OpenRange other in behind.Where(r => r.Priority > range.Priority).OrderBy(static r => r.Priority))
            MoveAhead(other);
    }

    /// <summary>
    /// If range A waits for range B, and B is stuck above the height that A needs, moves B behind A so that A can proceed.
    /// </summary>
    /// <remarks>
    /// Several ranges over the same heights may each have an anchor that no peer knows. All ranges that waited for B therefore
    /// try their anchors immediately. Otherwise the next one would block the others for as long as B did.
    /// </remarks>
    /// <returns>True if the assignment has changed.</returns>
    public bool ReorderStuck()
    {
        List<OpenRange> waiting =
            state.Ranges.FindAll(r => r.Progress?.Stall == StallReason.WaitingForOtherRange && FindStuck(r).Length > 0);
        bool changed = waiting.Exists(static r => !r.TriesAnchor);
        foreach (OpenRange range in waiting)
        {
            range.TriesAnchor = true;
            foreach (OpenRange stuck in FindStuck(range))
            {
                PutLast(stuck);
                changed |= Overlaps.Before(stuck.Id).Any(r => r.Id == range.Id);
            }
        }

        return changed;
    }

    private bool SetWait(ref string? wait, string? reason, Predicate<OpenRange> isAffected)
    {
        if (reason == wait) return false;
        wait = reason;
        if (reason is not null) return true;

        // Ranges that took over their heights keep them, unless they are less urgent.
        foreach (OpenRange range in state.Ranges.FindAll(isAffected))
        {
            PutLast(range);
            Prioritize(range);
        }

        return true;
    }

    private OpenRange[] FindStuck(OpenRange range) =>
        [.. Overlaps.Before(range.Id).Select(r => state.Find(r.Id)!).Where(other => IsStuckAbove(other, range))];

    /// <remarks>
    /// With a wrong anchor, a range is also stuck at a height whose block the other one may be able to fetch. If it has no peers
    /// left, they may all be in cooldown for it only, so OpSync's own ranges do not wait for it.
    /// </remarks>
    private static bool IsStuckAbove(OpenRange range, OpenRange waiting)
    {
        if (range.Progress is not { Cursor: { } cursor } progress || waiting.Progress?.Cursor is not { } needed) return false;
        return progress.Stall switch
        {
            StallReason.HashMismatch => cursor >= needed,
            StallReason.NobodyHasHeight or StallReason.RulesMismatch => cursor > needed,
            StallReason.NoPeers => !waiting.Rules.IsForCaller && range.Rules.IsForCaller && cursor >= needed,
            _ => false,
        };
    }

    /// <summary>Moves a range directly before the earliest one that it overtakes.</summary>
    private void MoveAhead(OpenRange range)
    {
        RangeDemand demand = DemandOf(range);

        // Internal ranges keep their order among themselves: they serve the same head, and are replaced every few seconds.
        int to = state.Ranges.FindIndex(
            r => r == range || ((range.Rules.IsForCaller || r.Rules.IsForCaller) && demand.Overtakes(DemandOf(r))));
        state.Ranges.Remove(range);
        state.Ranges.Insert(to, range);
    }

    private RangeDemand DemandOf(OpenRange range)
    {
        bool isPaused = range.IsPaused || range.AwaitsPruning || StoreWaitOf(range) is not null;
        return new RangeDemand(range.Id, range.Target, range.Priority, isPaused);
    }
}
