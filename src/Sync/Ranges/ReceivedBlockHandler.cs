using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Decides what to do with a received block.</summary>
/// <remarks>
/// The payload stays in quarantine until it is promoted or rejected.
/// <code>
/// hash of the height known?      matching hash      other hash
///   yes: cursor, or by header    promoted           rejected, sender penalized
///   no:  anything below          held until the child block provides the hash
/// </code>
/// </remarks>
internal sealed class ReceivedBlockHandler(
    RangeSyncContext range, BlockWindow blocks, Promotions promotions, HashChainLinker linker, FaultAttribution faults)
{
    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;

    /// <summary>Handles a block, regardless of which request it belongs to or how late it is.</summary>
    public void OnBlock(in BlockRecord block, PeerKey sender)
    {
        _requests.Bytes.RecordSize(block.Size);
        long depth = range.DepthOf(block.Number);
        if (!_window.Contains(depth))
        {
            range.Out.Reject.Add(block.Id);
            return;
        }

        // If there is no memory for the block, it is requested again later, possibly from the same sender, because the fault is
        // local.
        if (!TryTake(depth, in block, sender))
        {
            range.Out.Reject.Add(block.Id);
            return;
        }

        SlotState state = blocks[depth].State;
        bool isDecided = state is SlotState.Linked or SlotState.Durable;
        if (!isDecided && _requests.Peers.TryFind(sender, out int peer)) _window.MarkTried(depth, peer);
        blocks.Update(depth);
        if (state is not (SlotState.Open or SlotState.Lost)) _requests.CancelLosers(depth, range.Now);
    }

    /// <summary>
    /// Handles a block that matched its request's expected hash. The store writer already has it, so it needs neither promotion
    /// nor memory.
    /// </summary>
    public void OnQueuedBlock(in BlockRecord block, PeerKey sender)
    {
        long depth = range.DepthOf(block.Number);
        if (!_window.Contains(depth)) return;
        ref Slot slot = ref blocks[depth];
        if (slot.State is SlotState.Linked or SlotState.Durable)
        {
            CreditSender(ref slot, block.Hash, sender);
            return;
        }

        if (linker.GetTrusted(depth) != block.Hash)
        {
            // The range requested the block before a restart and does not know the hash yet. A later promotion finds it in the
            // store.
            OnBlock(in block, sender);
            return;
        }

        _requests.Bytes.RecordSize(block.Size);
        slot.First = Candidate.Of(in block, sender);
        promotions.Await(depth);
        if (depth == range.Cursor) linker.Link();
        if (slot.IsStored) promotions.OnAck(new StoreAck(block.Id, null));
        blocks.TryFreeBytes(0, range.Cursor + 1);
        blocks.Update(depth);
        _requests.CancelLosers(depth, range.Now);
    }

    /// <summary>Handles a store acknowledgment, which may arrive before the reply that carries the block's parent hash.</summary>
    public void OnAck(in StoreAck ack)
    {
        long depth = range.DepthOf(ack.Block.Number);
        if (_window.Contains(depth) && blocks[depth].State == SlotState.Open
            && ack.Conflict is null && linker.GetTrusted(depth) == ack.Block.Hash)
        {
            blocks[depth].IsStored = true;
        }
        else
        {
            promotions.OnAck(in ack);
        }
    }

    /// <returns>False if there is no memory for the block.</returns>
    private bool TryTake(long depth, in BlockRecord block, PeerKey sender)
    {
        ref Slot slot = ref blocks[depth];
        switch (slot.State)
        {
            case SlotState.Linked or SlotState.Lost when block.Hash != slot.First.Hash:
                Refuse(in block, sender, slot.First.Hash);
                return true;
            case SlotState.Linked:
                slot.HasCopy = true;
                CreditSender(ref slot, block.Hash, sender);
                return true;
            case SlotState.Lost:
                if (!blocks.TryFreeBytesForCursor(depth)) return false;
                Promote(depth, in block, sender);
                return true;
            case SlotState.Durable:
                CreditSender(ref slot, block.Hash, sender);
                range.Out.Reject.Add(block.Id);
                return true;
            case SlotState.Open or SlotState.Held when depth == range.Cursor:
                return TryTakeAtCursor(in block, sender);
            default:
                if (linker.TryGetKnown(depth, out Hash32 trusted)) return TryTakeKnown(depth, in block, sender, trusted);
                if (!faults.IsPenalized(sender)) return TryHold(depth, in block, sender);
                range.Out.Reject.Add(block.Id);
                return true;
        }
    }

    /// <summary>
    /// The hash at the cursor is known, so the block is verified immediately, and often the held blocks below it too.
    /// </summary>
    private bool TryTakeAtCursor(in BlockRecord block, PeerKey sender)
    {
        long cursor = range.Cursor;
        if (block.Hash == range.CursorHash)
        {
            if (!blocks.TryFreeBytesForCursor(cursor)) return false;
            blocks.Hold(cursor, in block, sender);
            linker.Link();
            blocks.TryFreeBytes(0, range.Cursor + 1);
            return true;
        }

        faults.RecordMismatch(block.Hash);
        if (cursor > 0)
        {
            Refuse(in block, sender, range.CursorHash);
            return true;
        }

        // At the anchor's height, the anchor itself may be wrong.
        range.Out.Reject.Add(block.Id);
        _requests.OnUseless(sender);
        faults.Anchor.OnMismatch(block.Hash, sender);
        return true;
    }

    /// <summary>A header provided the hash for this height, so the block can be verified out of order.</summary>
    private bool TryTakeKnown(long depth, in BlockRecord block, PeerKey sender, Hash32 trusted)
    {
        if (block.Hash != trusted)
        {
            Refuse(in block, sender, trusted);
            return true;
        }

        if (!blocks.TryFreeBytes(block.Size, depth + 1)) return false;
        Promote(depth, in block, sender);
        return true;
    }

    /// <summary>The hash for this height is unknown, so the block is held with any other candidates.</summary>
    private bool TryHold(long depth, in BlockRecord block, PeerKey sender)
    {
        ref Slot slot = ref blocks[depth];
        if (slot.State == SlotState.Held)
        {
            if (TryAddSender(ref slot, block.Hash, sender)) return true;
            if (1 + (slot.Others?.Count ?? 0) == Slot.CandidatesMax)
            {
                range.Out.Reject.Add(block.Id);
                return true;
            }
        }

        // The window was sized by an estimate. If the actual blocks are larger, evict the lowest, which are needed last.
        if (!blocks.TryFreeBytes(block.Size, depth + 1)) return false;
        blocks.Hold(depth, in block, sender);
        return true;
    }

    /// <summary>Records an additional sender, if the height already has a candidate with this hash.</summary>
    private static bool TryAddSender(ref Slot slot, Hash32 hash, PeerKey sender)
    {
        if (slot.First.Hash == hash)
        {
            slot.First.AddSender(sender);
            return true;
        }

        for (int i = 0; i < slot.Others?.Count; i++)
        {
            Candidate known = slot.Others[i];
            if (known.Hash != hash) continue;
            known.AddSender(sender);
            slot.Others[i] = known;
            return true;
        }

        return false;
    }

    /// <summary>Credits the sender of a duplicate of a verified block in the same way as the first sender.</summary>
    private void CreditSender(ref Slot slot, Hash32 hash, PeerKey sender)
    {
        if (slot.First.Hash != hash) return;
        if (slot.State == SlotState.Durable) range.Out.Proven.Add(sender);
        else slot.First.AddSender(sender);
    }

    private void Promote(long depth, in BlockRecord block, PeerKey sender)
    {
        blocks[depth].First = Candidate.Of(in block, sender);
        promotions.Promote(depth);
    }

    private void Refuse(in BlockRecord block, PeerKey sender, Hash32 trusted)
    {
        range.Out.Reject.Add(block.Id);
        faults.Penalize(sender, block.Id, trusted);
    }
}
