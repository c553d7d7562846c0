using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Tracks the quarantined blocks at each height of the window, and their total size.</summary>
/// <remarks>It covers the same heights as the <see cref="RequestWindow"/>, and marks there which of them need a block.</remarks>
internal sealed class BlockWindow(RangeSyncContext range)
{
    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;
    private readonly WindowBudget _bytes = range.Requests.Bytes;
    private readonly Slot[] _slots = new Slot[range.Requests.Window.Capacity];

    /// <summary>Blocks that wait for a block above them.</summary>
    public int Held { get; private set; }

    /// <summary>Blocks that are linked and wait for the store.</summary>
    public int Linked => _bytes.LinkedBlocks;

    /// <summary>The slot at a depth in the window. Call <see cref="Update"/> after changing its state.</summary>
    public ref Slot this[long depth] => ref _slots[(int)depth & (_slots.Length - 1)];

    /// <summary>Updates whether the height must be fetched, after its slot has changed.</summary>
    public void Update(long depth) => _window.SetNeeded(depth, this[depth].IsNeeded);

    /// <summary>Puts a candidate into a slot, which must be open or hold others.</summary>
    public void Hold(long depth, in BlockRecord block, PeerKey sender)
    {
        ref Slot slot = ref this[depth];
        if (slot.State == SlotState.Held)
        {
            (slot.Others ??= []).Add(Candidate.Of(in block, sender));
        }
        else
        {
            slot.State = SlotState.Held;
            slot.First = Candidate.Of(in block, sender);
        }

        Held++;
        _bytes.Held += block.Size;
    }

    /// <summary>Marks the first candidate of a slot as verified.</summary>
    public void Link(long depth)
    {
        ref Slot slot = ref this[depth];
        slot.State = SlotState.Linked;
        slot.Silo = _requests.Peers.SiloOf(slot.First.Sender);
        slot.Silo?.AddQueued(1, slot.First.Size);
        _bytes.LinkedBlocks++;
        _bytes.Linked += slot.First.Size;
    }

    /// <summary>A linked block is not in quarantine any more: the store has it, or it is lost.</summary>
    public void Unlink(long depth, SlotState next)
    {
        ref Slot slot = ref this[depth];
        if (slot.State == SlotState.Linked)
        {
            slot.Silo?.AddQueued(-1, -slot.First.Size);
            _bytes.LinkedBlocks--;
            _bytes.Linked -= slot.First.Size;
        }

        slot.State = next;
    }

    /// <summary>Discards all candidates at a height. They are not proven wrong.</summary>
    public void DropCandidates(long depth)
    {
        ref Slot slot = ref this[depth];
        if (slot.State != SlotState.Held) return;
        Drop(depth, in slot.First);
        for (int i = 0; i < slot.Others?.Count; i++) Drop(depth, slot.Others[i]);
        slot.State = SlotState.Open;
        slot.First = default;
        slot.Others = null;
    }

    /// <summary>Discards a candidate. The caller must remove it from its slot.</summary>
    public void Drop(long depth, in Candidate candidate)
    {
        range.Out.Reject.Add(new BlockId(range.HeightAt(depth), candidate.Hash));
        Uncount(in candidate);
    }

    /// <summary>Removes a candidate from the held counters.</summary>
    public void Uncount(in Candidate candidate)
    {
        Held--;
        _bytes.Held -= candidate.Size;
    }

    /// <summary>
    /// Discards the candidates at a height that only the given peer sent. They are not proven wrong, so there is no penalty.
    /// </summary>
    public void DropSentOnlyBy(PeerKey peer, long depth)
    {
        ref Slot slot = ref this[depth];
        for (int i = (slot.Others?.Count ?? 0) - 1; i >= 0; i--)
        {
            if (!slot.Others![i].IsSentOnlyBy(peer)) continue;
            Drop(depth, slot.Others[i]);
            slot.Others.RemoveAt(i);
        }

        if (!slot.First.IsSentOnlyBy(peer)) return;
        if (slot.Others is not { Count: > 0 } others)
        {
            DropCandidates(depth);
            Update(depth);
            return;
        }

        Drop(depth, in slot.First);
        slot.First = others[0];
        others.RemoveAt(0);
    }

    /// <summary>
    /// Evicts held blocks from the bottom of the window, which are needed last, until <paramref name="size"/> more bytes fit.
    /// </summary>
    /// <param name="from">Blocks at a smaller depth are kept.</param>
    public bool TryFreeBytes(int size, long from)
    {
        for (long depth = _window.Next - 1; depth >= from && !_bytes.HasCapacityFor(size); depth--)
        {
            if (this[depth].State != SlotState.Held) continue;
            DropCandidates(depth);
            _window.Tried(depth).Clear();
            Update(depth);
        }

        return _bytes.HasCapacityFor(size);
    }

    /// <summary>
    /// Frees memory for the cursor's block: evicts held blocks below it, then cancels requests below it. Linked blocks are
    /// released only by the store.
    /// </summary>
    /// <returns>False if the block must be requested again after the store has made progress.</returns>
    public bool TryFreeBytesForCursor(long depth) => TryFreeBytes(0, depth + 1) || _requests.TryFreeBytes(depth);

    /// <summary>Removes durable heights from the top. If the window becomes empty, it skips to the cursor.</summary>
    public void Slide()
    {
        while (_window.Base < _window.Next && this[_window.Base].State == SlotState.Durable)
        {
            this[_window.Base] = default;
            _window.Advance();
        }

        if (_window.Base == _window.Next && _window.Next < range.Cursor) _window.SkipTo(range.Cursor);
    }

    /// <summary>The highest height at or below a depth that lacks its block, or -1.</summary>
    public long NextMissing(long from)
    {
        for (long depth = from; depth < _window.Next; depth++)
        {
            if (this[depth].State is SlotState.Open or SlotState.Lost) return depth;
        }

        return -1;
    }
}
