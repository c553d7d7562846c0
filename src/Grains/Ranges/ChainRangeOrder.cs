using OpSync.Contracts.Ranges;
using OpSync.Sync.Ranges;

namespace OpSync.Grains.Ranges;

/// <summary>Orders a chain's open ranges. Of several ranges that need a height, the earliest one fetches it.</summary>
/// <remarks>Ranges are in order of age, except for urgent ones, which move ahead, and stuck ones, which move back.</remarks>
internal sealed class ChainRangeOrder(ChainDocument document)
{
    private readonly HashSet<string> _tryAnchor = [];   // ranges that fetch their anchor even if another range has that height
    private string? _diskWait;

    /// <summary>The current assignment of heights to ranges.</summary>
    public RangeOverlapAssignment Overlaps => new(document.Ranges.Select(DemandOf));

    /// <summary>Returns why a range waits for disk space, or null. Only callers' ranges wait.</summary>
    public string? DiskWaitOf(ChainDocument.OpenRange range) => range.IsForCaller ? _diskWait : null;

    /// <summary>Starts or ends the callers' wait for disk space. A waiting range leaves its heights to the others.</summary>
    /// <returns>True if that is a change.</returns>
    public bool SetDiskWait(string? reason)
    {
        if (reason == _diskWait) return false;
        _diskWait = reason;
        if (reason is not null) return true;

        // Ranges that took over their heights keep them, unless they are less urgent.
        foreach (ChainDocument.OpenRange range in document.Ranges.FindAll(static r => r.IsForCaller))
        {
            PutLast(range);
            Prioritize(range);
        }

        return true;
    }

    /// <summary>Returns the heights that other ranges fetch for a range, and its effective priority.</summary>
    public (BlockRange[] Withheld, int Priority) AssignmentOf(ChainDocument.OpenRange range)
    {
        RangeOverlapAssignment overlaps = Overlaps;
        RangeDemand demand = DemandOf(range);
        IEnumerable<BlockRange> withheld = overlaps.WithheldFrom(demand);
        if (_tryAnchor.Contains(range.Id)) withheld = withheld.SelectMany(s => s.Last == demand.Heights.Last ? CutTop(s) : [s]);
        return ([.. withheld], overlaps.PriorityOf(demand));

        static BlockRange[] CutTop(BlockRange span) => span.Count == 1 ? [] : [new BlockRange(span.First, span.Last - 1)];
    }

    /// <summary>Puts a range behind all others, as if it had been opened last.</summary>
    public void PutLast(ChainDocument.OpenRange range)
    {
        document.Ranges.Remove(range);
        document.Ranges.Add(range);
    }

    /// <summary>Updates the order after a range was opened or resumed, or its priority has changed.</summary>
    public void Prioritize(ChainDocument.OpenRange range)
    {
        MoveAhead(range);

        // More urgent ranges may now be behind it. The most urgent one moves last, so that no other passes it.
        ChainDocument.OpenRange[] behind = [.. document.Ranges.Skip(document.Ranges.IndexOf(range) + 1)];
        foreach (ChainDocument.OpenRange other in behind.Where(r => r.Priority > range.Priority).OrderBy(static r => r.Priority))
            MoveAhead(other);
    }

    public void OnClosed(string rangeId) => _tryAnchor.Remove(rangeId);

    /// <summary>
    /// If range A waits for range B, and B is stuck above the height that A needs, moves B behind A so that A can proceed.
    /// </summary>
    /// <remarks>
    /// Several ranges over the same heights may each have an anchor that no peer knows. All ranges that waited for B therefore
    /// try their anchors immediately. Otherwise the next one would block the others for as long as B did.
    /// </remarks>
    public bool ReorderStuck(Dictionary<string, RangeReport> reports)
    {
        RangeReport[] waiting =
            [.. reports.Values.Where(r => r.Stall == StallReason.WaitingForOtherRange && FindStuck(r).Length > 0)];
        bool changed = false;
        foreach (RangeReport range in waiting) changed |= _tryAnchor.Add(range.RangeId);
        foreach (RangeReport range in waiting)
        {
            foreach (string stuck in FindStuck(range))
            {
                PutLast(document.Ranges.Find(r => r.Id == stuck)!);
                changed |= Overlaps.Before(stuck).Any(r => r.Id == range.RangeId);
            }
        }

        return changed;

        string[] FindStuck(RangeReport range) => range.Cursor is not { } cursor ? []
            : [.. Overlaps.Before(range.RangeId).Select(static r => r.Id).Where(
                id => reports.GetValueOrDefault(id) is { } other && IsStuckAbove(other, cursor, IsInternal(range.RangeId)))];

        // With a wrong anchor, B is also stuck at a height whose block A may be able to fetch. If B has no peers left, they may
        // all be in cooldown for B only, so internal ranges do not wait for it.
        bool IsStuckAbove(RangeReport other, ulong cursor, bool isInternal) => other.Stall switch
        {
            StallReason.HashMismatch => other.Cursor >= cursor,
            StallReason.NobodyHasHeight or StallReason.RulesMismatch => other.Cursor > cursor,
            StallReason.NoPeers => isInternal && !IsInternal(other.RangeId) && other.Cursor >= cursor,
            _ => false,
        };

        bool IsInternal(string id) => document.Ranges.Find(r => r.Id == id)?.IsForCaller == false;
    }

    /// <summary>Moves a range directly before the earliest one that it overtakes.</summary>
    private void MoveAhead(ChainDocument.OpenRange range)
    {
        RangeDemand demand = DemandOf(range);

        // Internal ranges keep their order among themselves: they serve the same head, and are replaced every few seconds.
        int to = document.Ranges.FindIndex(
            r => r == range || ((range.IsForCaller || r.IsForCaller) && demand.Overtakes(DemandOf(r))));
        document.Ranges.Remove(range);
        document.Ranges.Insert(to, range);
    }

    private RangeDemand DemandOf(ChainDocument.OpenRange range)
    {
        bool isPaused = range.Paused || range.AwaitsPruning || DiskWaitOf(range) is not null;
        return new RangeDemand(range.Id, range.Target.ToTarget(), range.Priority, isPaused);
    }
}
