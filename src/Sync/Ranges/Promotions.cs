using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>Takes linked blocks to the store: promotes them, repeats that until the store acknowledges, and counts what is
/// durable.</summary>
internal sealed class Promotions(RangeSyncContext range, BlockWindow blocks)
{
    /// <summary>While the store takes nothing, promotions are repeated after this many times the usual pause.</summary>
    private const int SlowFactor = 8;

    /// <summary>A block that went to a store writer and was not acknowledged counts as lost after this time: a silo has died, or
    /// its store refuses the block. It is longer than a slow store needs for a commit, or blocks would be fetched again just when
    /// the store has enough to do.</summary>
    private static readonly TimeSpan s_queuedMax = TimeSpan.FromSeconds(10);

    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;
    private TimeSpan _due = TimeSpan.MaxValue;

    /// <summary>Heights of the range that are durable.</summary>
    public ulong Stored { get; private set; }

    /// <summary>When the last block became durable.</summary>
    public TimeSpan? LastStoredAt { get; private set; }

    /// <summary>Durable blocks whose heights keep another block as the canonical one.</summary>
    public ulong NotCanonical { get; private set; }

    /// <summary>The highest of them.</summary>
    public BlockId? HighestOther { get; private set; }

    /// <summary>Why the store takes no blocks, in words for a person; null while it does.</summary>
    public string? StoreStall { get; private set; }

    /// <summary>When the next promotion is to be repeated.</summary>
    public TimeSpan NextDue => blocks.Linked > 0 ? _due : TimeSpan.MaxValue;

    /// <summary>The first candidate of a height is proven: it goes to the store.</summary>
    public void Promote(long depth)
    {
        blocks.Link(depth);
        blocks[depth].QueuedUntil = default;
        Send(depth);
    }

    /// <summary>The first candidate of a height is proven, and the store writer has it already. It is promoted only if no
    /// acknowledgement comes in time.</summary>
    public void Await(long depth)
    {
        blocks.Link(depth);
        blocks[depth].QueuedUntil = After(range.Now, s_queuedMax);
        SetRepeat(depth);
    }

    /// <summary>Repeats promotions that were not acknowledged in time.</summary>
    public void RepeatDue()
    {
        if (range.Now < _due) return;
        _due = TimeSpan.MaxValue;
        for (long depth = _window.Base; depth < _window.Next; depth++)
        {
            ref Slot slot = ref blocks[depth];
            if (slot.State != SlotState.Linked) continue;
            if (slot.PromoteAt <= range.Now) Send(depth);
            else if (slot.PromoteAt < _due) _due = slot.PromoteAt;
        }

        // Promotions fall due one by one. To look through the window for each of them would cost its square.
        TimeSpan soonest = After(range.Now, range.Options.PromoteRepeat / 8);
        if (_due < soonest) _due = soonest;
    }

    /// <summary>The quarantine answered a promotion.</summary>
    public void OnReply(in PromoteReply reply)
    {
        long depth = range.DepthOf(reply.Block.Number);
        if (!_window.Contains(depth)) return;
        ref Slot slot = ref blocks[depth];
        if (slot.State != SlotState.Linked || slot.First.Hash != reply.Block.Hash) return;
        if (reply.Outcome == PromoteOutcome.Queued) slot.QueuedUntil = After(range.Now, s_queuedMax);
        if (reply.Outcome != PromoteOutcome.Missing || range.Now < slot.QueuedUntil)
        {
            slot.PromoteAt = RepeatAt();
            return;
        }

        blocks.Unlink(depth, SlotState.Lost);
        _window.Tried(depth).Clear();
        blocks.Update(depth);
    }

    /// <summary>The store acknowledged a block. So it takes blocks, whatever a silo said that may be gone by now.</summary>
    public void OnAck(in StoreAck ack)
    {
        if (StoreStall is not null) OnStoreState(null);
        long depth = range.DepthOf(ack.Block.Number);
        if (!_window.Contains(depth)) return;
        ref Slot slot = ref blocks[depth];
        if (slot.State is not (SlotState.Linked or SlotState.Lost) || slot.First.Hash != ack.Block.Hash) return;
        blocks.Unlink(depth, SlotState.Durable);
        if (slot.HasCopy) range.Out.Reject.Add(ack.Block);
        blocks.Update(depth);
        _requests.CancelLosers(depth, range.Now);
        _requests.OnStored(slot.First.Size, range.Now);
        range.Out.Proven.Add(slot.First.Sender);
        range.Out.Proven.AddRange(slot.First.OtherSenders ?? []);
        LastStoredAt = range.Now;
        if (range.Target.Range.Contains(ack.Block.Number)) Stored++;
        if (ack.Conflict is { } other)
        {
            // They are on one branch, so it is one disagreement: the first height says it all.
            if (NotCanonical == 0)
                range.ReportConflict(new HashConflict(ack.Block.Number, ack.Block.Hash, other, "store"));
            NotCanonical++;
            if (!(HighestOther?.Number > ack.Block.Number)) HighestOther = ack.Block;
            return;
        }

        range.Out.Stored.Add(new BlockRun(new BlockRange(ack.Block.Number, ack.Block.Number), slot.First.Hash, slot.First.Parent));
    }

    /// <summary>The store holds an island that hangs on the cursor: all of it is linked and durable.</summary>
    /// <param name="to">Depth just below it.</param>
    public void OnRunLinked(BlockRun run, long to)
    {
        BlockRange wanted = range.Target.Range;
        for (long depth = range.Cursor; depth < Math.Min(to, _window.Next); depth++)
        {
            if (Release(depth) && wanted.Contains(range.HeightAt(depth))) Stored--;
            blocks.Update(depth);
            _requests.CancelLosers(depth, range.Now);
        }

        if (run.Range.Overlaps(wanted))
            Stored += Math.Min(run.Range.Last, wanted.Last) - Math.Max(run.Range.First, wanted.First) + 1;
        range.Out.Stored.Add(run);
    }

    /// <summary>The store stopped or resumed taking blocks. When it resumes, all is promoted again at once.</summary>
    /// <param name="reason">Why it stopped, or null.</param>
    public void OnStoreState(string? reason)
    {
        bool resumed = StoreStall is not null && reason is null;
        StoreStall = reason;
        _requests.MayHedge = reason is null;
        if (!resumed) return;
        for (long depth = _window.Base; depth < _window.Next; depth++)
        {
            if (blocks[depth].State == SlotState.Linked) blocks[depth].PromoteAt = range.Now;
        }

        _due = range.Now;
    }

    /// <summary>Joins what became durable in this step into as few islands as possible.</summary>
    public void MergeStored()
    {
        List<BlockRun> stored = range.Out.Stored;
        if (stored.Count < 2) return;
        stored.Sort(static (a, b) => a.Range.CompareTo(b.Range));
        int kept = 0;
        for (int i = 1; i < stored.Count; i++)
        {
            if (UnlinkedRuns.Fits(stored[kept], stored[i])) stored[kept] = UnlinkedRuns.Merge(stored[kept], stored[i]);
            else stored[++kept] = stored[i];
        }

        stored.RemoveRange(kept + 1, stored.Count - kept - 1);
    }

    private void Send(long depth)
    {
        SetRepeat(depth);
        range.Out.Promote.Add(new BlockId(range.HeightAt(depth), blocks[depth].First.Hash));
    }

    private void SetRepeat(long depth)
    {
        TimeSpan at = blocks[depth].PromoteAt = RepeatAt();
        if (at < _due) _due = at;
    }

    private TimeSpan RepeatAt() => After(range.Now, range.Options.PromoteRepeat * (StoreStall is null ? 1 : SlowFactor));

    /// <summary>Gives up what lies in a slot, since the store turned out to hold the block.</summary>
    /// <returns>True if the height was counted as stored before.</returns>
    private bool Release(long depth)
    {
        blocks.DropCandidates(depth);
        ref Slot slot = ref blocks[depth];
        bool wasDurable = slot.State == SlotState.Durable;

        // The promotion is under way. Whether it arrives or not, the store has the block.
        if (slot.State == SlotState.Linked) range.Out.Reject.Add(new BlockId(range.HeightAt(depth), slot.First.Hash));
        blocks.Unlink(depth, SlotState.Durable);
        return wasDurable;
    }
}
