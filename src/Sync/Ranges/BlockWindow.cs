using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>The blocks of the window: what lies in quarantine for each height, and how many bytes that is.</summary>
/// <remarks>Its heights are those of the <see cref="RequestWindow"/>, and it tells that window which of them lack a
/// block.</remarks>
internal sealed class BlockWindow(RangeSyncContext range)
{
    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;
    private readonly WindowBudget _bytes = range.Requests.Bytes;
    private readonly Slot[] _slots = new Slot[range.Requests.Window.Capacity];

    /// <summary>Blocks that wait for a block above them.</summary>
    public int Held { get; private set; }

    /// <summary>Blocks that are linked and wait for the store.</summary>
    public int Linked { get; private set; }

    /// <summary>The slot of a depth inside. Whoever changes its state calls <see cref="Update"/> afterwards.</summary>
    public ref Slot this[long depth] => ref _slots[(int)depth & (_slots.Length - 1)];

    /// <summary>Says whether the height is to be fetched, after its slot has changed.</summary>
    public void Update(long depth) => _window.SetNeeded(depth, this[depth].IsNeeded);

    /// <summary>Puts a candidate into a slot, which must be open or hold others.</summary>
    public void Hold(long depth, in BlockRecord block, PeerKey sender)
    {
        ref Slot slot = ref this[depth];
        if (slot.State == SlotState.Held) (slot.Others ??= []).Add(Candidate.Of(in block, sender));
        else (slot.State, slot.First) = (SlotState.Held, Candidate.Of(in block, sender));
        Held++;
        _bytes.Held += block.Size;
    }

    /// <summary>The first candidate of a slot is the right block.</summary>
    public void Link(long depth)
    {
        ref Slot slot = ref this[depth];
        slot.State = SlotState.Linked;
        Linked++;
        _bytes.Linked += slot.First.Size;
    }

    /// <summary>A linked block is not in quarantine any more: the store has it, or it is lost.</summary>
    public void Unlink(long depth, SlotState next)
    {
        ref Slot slot = ref this[depth];
        if (slot.State == SlotState.Linked)
        {
            Linked--;
            _bytes.Linked -= slot.First.Size;
        }

        slot.State = next;
    }

    /// <summary>Throws all candidates of a height away. They are not proven wrong.</summary>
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

    /// <summary>Throws a candidate away. Taking it out of its slot is left to the caller.</summary>
    public void Drop(long depth, in Candidate candidate)
    {
        range.Out.Reject.Add(new BlockId(range.HeightAt(depth), candidate.Hash));
        Uncount(in candidate);
    }

    /// <summary>A candidate is held no more.</summary>
    public void Uncount(in Candidate candidate)
    {
        Held--;
        _bytes.Held -= candidate.Size;
    }

    /// <summary>Throws away what a liar alone sent for a height. It is not proven wrong, so nobody is charged.</summary>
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

    /// <summary>Gives up held blocks from the bottom of the window until <paramref name="size"/> more bytes fit: those are
    /// needed last.</summary>
    /// <param name="from">What is less deep is kept.</param>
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

    /// <summary>Makes room for a block that the cursor waits for: gives up what is held below it, then what is asked for below
    /// it. Linked blocks leave by the store only.</summary>
    /// <returns>False if it must be asked for again once the store has taken some.</returns>
    public bool TryFreeBytesForCursor(long depth) => TryFreeBytes(0, depth + 1) || _requests.TryFreeBytes(depth);

    /// <summary>Lets durable heights at the top go. If none is left, the window goes on at the cursor.</summary>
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
