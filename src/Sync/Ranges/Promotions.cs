using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;
using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Ranges;

/// <summary>
/// Promotes linked blocks to the store, retries until the store acknowledges them, and counts the durable blocks.
/// </summary>
internal sealed class Promotions(RangeSyncContext range, BlockWindow blocks)
{
    /// <summary>Multiplier for the promotion retry interval while the store is stalled.</summary>
    private const int SlowFactor = 8;

    /// <summary>
    /// A block that was queued with a store writer counts as lost if that writer neither acknowledges nor reports it within this
    /// time: its silo has died, or its store rejects the block.
    /// </summary>
    private static readonly TimeSpan QueuedMax = TimeSpan.FromSeconds(10);

    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;
    private TimeSpan _due = TimeSpan.MaxValue;

    /// <summary>Number of heights that are durable.</summary>
    public ulong Stored { get; private set; }

    /// <summary>Number of durable heights above the range, up to its anchor.</summary>
    public ulong StoredAbove { get; private set; }

    /// <summary>When the last block became durable.</summary>
    public TimeSpan? LastStoredAt { get; private set; }

    /// <summary>Number of durable blocks at heights where another block remains canonical.</summary>
    public ulong NotCanonical { get; private set; }

    /// <summary>The highest of them.</summary>
    public BlockId? HighestOther { get; private set; }

    /// <summary>Human-readable reason why the store is not accepting blocks; null while it is.</summary>
    public string? StoreStall { get; private set; }

    /// <summary>When the next promotion retry is due.</summary>
    public TimeSpan NextDue => blocks.Linked > 0 ? _due : TimeSpan.MaxValue;

    /// <summary>Promotes the first candidate at a height, which has been verified.</summary>
    public void Promote(long depth)
    {
        blocks.Link(depth);
        blocks[depth].QueuedUntil = default;
        Send(depth);
    }

    /// <summary>
    /// Waits for the acknowledgment of a verified block that the store writer already has. The block is promoted only if that
    /// times out.
    /// </summary>
    public void Await(long depth)
    {
        blocks.Link(depth);
        Postpone(depth);
    }

    /// <summary>Retries the promotions whose acknowledgment is overdue.</summary>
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

        // Promotions become due one by one. Batch them, because scanning the window for each would take quadratic time.
        TimeSpan soonest = After(range.Now, range.Options.PromoteRepeat / 8);
        if (_due < soonest) _due = soonest;
    }

    /// <summary>Handles the quarantine's response to a promotion.</summary>
    public void OnReply(in PromoteReply reply)
    {
        long depth = range.DepthOf(reply.Block.Number);
        if (!_window.Contains(depth)) return;
        ref Slot slot = ref blocks[depth];
        if (slot.State != SlotState.Linked || slot.First.Hash != reply.Block.Hash) return;
        if (reply.Outcome == PromoteOutcome.Queued) slot.QueuedUntil = After(range.Now, QueuedMax);
        if (reply.Outcome != PromoteOutcome.Missing || range.Now < slot.QueuedUntil)
        {
            slot.PromoteAt = RepeatAt();
            return;
        }

        Lose(depth);
    }

    /// <summary>Postpones the repeats of blocks that a store writer still has, or fetches those that it has released.</summary>
    public void OnQueued(IReadOnlyList<ulong> heights, bool isReleased)
    {
        foreach (ulong height in heights)
        {
            long depth = range.DepthOf(height);
            if (!_window.Contains(depth) || blocks[depth].State != SlotState.Linked) continue;
            if (isReleased) Lose(depth);
            else Postpone(depth);
        }
    }

    /// <summary>
    /// Handles a store acknowledgment. It also clears any reported stall, which may have come from a silo that is gone.
    /// </summary>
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
        if (slot.First.OtherSenders is { } others) range.Out.Proven.AddRange(others);
        LastStoredAt = range.Now;
        if (range.Target.Range.Contains(ack.Block.Number)) Stored++;
        else StoredAbove++;
        if (ack.Conflict is { } other)
        {
            // These blocks are on one branch, so report the conflict only for the first height.
            if (NotCanonical == 0)
                range.ReportConflict(new HashConflict(ack.Block.Number, ack.Block.Hash, other, "store"));
            NotCanonical++;
            if (HighestOther is not { } highest || highest.Number <= ack.Block.Number) HighestOther = ack.Block;
            return;
        }

        range.Out.Stored.Add(
            new BlockRun(new BlockRange(ack.Block.Number, ack.Block.Number), slot.First.Hash, slot.First.Parent));
    }

    /// <summary>Marks all heights of a stored run that links to the cursor as durable.</summary>
    /// <param name="to">The depth just below the run.</param>
    public void OnRunLinked(BlockRun run, long to)
    {
        BlockRange wanted = range.Target.Range;
        for (long depth = range.Cursor; depth < Math.Min(to, _window.Next); depth++)
        {
            if (Release(depth))
            {
                if (wanted.Contains(range.HeightAt(depth))) Stored--;
                else StoredAbove--;
            }

            blocks.Update(depth);
            _requests.CancelLosers(depth, range.Now);
        }

        if (run.Range.Overlaps(wanted))
            Stored += Math.Min(run.Range.Last, wanted.Last) - Math.Max(run.Range.First, wanted.First) + 1;
        if (run.Range.Last > wanted.Last) StoredAbove += run.Range.Last - Math.Max(run.Range.First, wanted.Last + 1) + 1;
        range.Out.Stored.Add(run);
    }

    /// <summary>
    /// Handles a store that stopped or resumed accepting blocks. On resume, all linked blocks are promoted again immediately.
    /// </summary>
    /// <param name="reason">Why it stopped, or null.</param>
    public void OnStoreState(string? reason)
    {
        bool resumed = StoreStall is not null && reason is null;
        StoreStall = reason;
        _requests.MayHedge = reason is null;
        if (resumed) RepeatAllNow();
    }

    /// <summary>Stops waiting for the store writers, so that a block that a dead silo had queued is fetched again.</summary>
    public void OnSiloLost()
    {
        for (long depth = _window.Base; depth < _window.Next; depth++) blocks[depth].QueuedUntil = default;
        RepeatAllNow();
    }

    /// <summary>Merges the blocks that became durable in this step into as few runs as possible.</summary>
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

    private void RepeatAllNow()
    {
        for (long depth = _window.Base; depth < _window.Next; depth++)
        {
            if (blocks[depth].State == SlotState.Linked) blocks[depth].PromoteAt = range.Now;
        }

        _due = range.Now;
    }

    private void Postpone(long depth)
    {
        blocks[depth].QueuedUntil = After(range.Now, QueuedMax);
        SetRepeat(depth);
    }

    private void Lose(long depth)
    {
        blocks.Unlink(depth, SlotState.Lost);
        _window.Tried(depth).Clear();
        blocks.Update(depth);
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

    /// <summary>Releases a slot's contents, because the store already has the block.</summary>
    /// <returns>True if the height was already counted as stored.</returns>
    private bool Release(long depth)
    {
        blocks.DropCandidates(depth);
        ref Slot slot = ref blocks[depth];
        bool wasDurable = slot.State == SlotState.Durable;

        // The promotion is in flight. The store has the block whether or not it arrives.
        if (slot.State == SlotState.Linked) range.Out.Reject.Add(new BlockId(range.HeightAt(depth), slot.First.Hash));
        blocks.Unlink(depth, SlotState.Durable);
        return wasDurable;
    }
}
