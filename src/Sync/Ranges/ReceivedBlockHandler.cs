using OpSync.Codec.Primitives;
using OpSync.Sync.Fetching;

namespace OpSync.Sync.Ranges;

/// <summary>Decides what becomes of a block that has arrived.</summary>
/// <remarks>
/// Its payload lies in quarantine until it is promoted or rejected.
/// <code>
/// hash of the height known?      right hash         other hash
///   yes: cursor, or by header    promoted           rejected, its sender condemned
///   no:  anything below          held until the block above names a hash
/// </code>
/// </remarks>
internal sealed class ReceivedBlockHandler(RangeSyncContext range, BlockWindow blocks, Promotions promotions, HashChainLinker linker, FaultAttribution faults)
{
    private readonly RequestScheduler _requests = range.Requests;
    private readonly RequestWindow _window = range.Requests.Window;

    /// <summary>Takes a block, whoever was asked for it and whenever that was.</summary>
    public void OnBlock(in BlockRecord block, PeerKey sender)
    {
        _requests.Bytes.RecordSize(block.Size);
        long depth = range.DepthOf(block.Number);
        if (!_window.Contains(depth))
        {
            range.Out.Reject.Add(block.Id);
            return;
        }

        // Without room for it, it is asked for again later, and of its sender as well: nobody failed but we.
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

    /// <summary>Takes a block that has the hash its request named. The store writer has it, so there is nothing to promote and no
    /// room to ask for.</summary>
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
            // The range asked for it before a restart, and does not know the hash yet. A promotion will find it in the store.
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

    /// <summary>The store acknowledged blocks. It may be faster than the message that tells what a block links to.</summary>
    public void OnAck(in StoreAck ack)
    {
        long depth = range.DepthOf(ack.Block.Number);
        if (_window.Contains(depth) && blocks[depth].State == SlotState.Open && ack.Conflict is null && linker.GetTrusted(depth) == ack.Block.Hash)
            blocks[depth].IsStored = true;
        else
            promotions.OnAck(in ack);
    }

    /// <returns>False if there is no room for it.</returns>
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

    /// <summary>The hash at the cursor is known, so the block is decided at once, and often those below it as well.</summary>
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

    /// <summary>A header named the hash of this height, so the order in which blocks come does not matter.</summary>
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

    /// <summary>Nothing is known of this height: the block waits, beside others that peers sent for it.</summary>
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

        // The window was sized by an estimate. Where the real blocks are larger, the lowest give way: they are needed last.
        if (!blocks.TryFreeBytes(block.Size, depth + 1)) return false;
        blocks.Hold(depth, in block, sender);
        return true;
    }

    /// <summary>Notes who else sent a candidate, if the height has one with this hash.</summary>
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

    /// <summary>A copy of a decided block says as much for its sender as the first one.</summary>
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
