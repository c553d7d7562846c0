using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Heads.Tip;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>The tip path of one execution client: makes a buffered child of its head the new head.</summary>
/// <remarks>It only extends. It never reorgs the client, and never changes its safe or finalized block.</remarks>
/// <param name="buffer">Null if the client does not follow the newest block.</param>
internal sealed class TipFollower(TipBuffer? buffer, ClientHeads heads, ForkchoicePlanner planner)
{
    private BlockId? _announcedChild;

    public bool IsEnabled => buffer is not null;

    /// <summary>True if the blocks delivered so far end on a branch that the tip path may extend.</summary>
    public bool IsOnTipPath(DriverState state) =>
        state is DriverState.Following { Blocks.Delivered: var delivered } && delivered.Number >= heads.Known?.Unsafe.Number
            && MayExtend(delivered);

    /// <summary>True if a block of the client is signed, and neither fork choice nor the store contradicts it.</summary>
    public bool MayExtend(BlockId block) => !heads.IsReorgedOut && Relate(block) != TipRelation.Barred;

    /// <summary>True if the tip path can send a child of a block, other than one that the client has rejected.</summary>
    public bool HasChild(BlockId block, BlockId? rejected) =>
        MayExtend(block) && buffer!.FindChild(block, rejected is { } except ? [except] : []) is not null;

    /// <summary>Returns the higher of the stored top and the tip in memory.</summary>
    public BlockId Newest(BlockId top) => buffer?.Newest is { } newest && newest.Number > top.Number ? newest : top;

    /// <summary>Clears <see cref="NodeSyncTarget.UnconfirmedHeight"/> if signed blocks confirm the target for a client.</summary>
    public NodeSyncTarget Confirm(NodeSyncTarget target, BlockId head) =>
        target.UnconfirmedHeight == target.Top.Number && buffer?.Confirms(target.Top, head) == true
            ? target with { UnconfirmedHeight = null }
            : target;

    /// <summary>Returns the next payload or its forkchoice update; null if there is no new block.</summary>
    /// <param name="withheld">Blocks that the client rejected recently.</param>
    public NodeStep? Next(DriverState.Delivering state, IReadOnlyList<BlockId> withheld)
    {
        BlockId delivered = state.Blocks.Delivered;

        // A backlog shares its forkchoice updates, like stored blocks. One per block would double the calls of a late client.
        if (state.BatchRoom(heads) > 0 && buffer!.FindChild(delivered, except: withheld) is { } child)
        {
            return new NodeStep.Push(child.Number, child.Number, delivered.Hash) { Buffered = child, Store = StoreAccess.None };
        }

        return IsBetweenBlocks(state) ? null : new NodeStep.ProposeForkchoice(delivered) { Store = StoreAccess.None };
    }

    /// <summary>Returns the next step toward the safe and finalized heads if new blocks have delayed it too long.</summary>
    /// <remarks>A client that stays a few blocks behind always has a next block, so it is never idle.</remarks>
    public NodeStep? NextOverdueTagUpdate(DriverState.Delivering state, NodeSyncTarget target, Instant now) =>
        planner.AreTagsOverdue(state.Blocks.Delivered, now) && IsBetweenBlocks(state) ? NextTagUpdate(state, target, now) : null;

    /// <summary>Returns the next step toward the safe and finalized heads, for a head that may not be stored yet.</summary>
    public NodeStep? NextTagUpdate(DriverState.Delivering state, NodeSyncTarget target, Instant now)
    {
        BlockId head = state.Blocks.Delivered;
        bool isAboveStore = head.Number > target.Top.Number;
        if (isAboveStore && Relate(head) != TipRelation.Linked) return null;   // its ancestry is unknown
        NodeStep? step = planner.Next(state, target, now);
        return isAboveStore && step is NodeStep.ProposeForkchoice update ? update with { KeepsHead = true } : step;
    }

    /// <summary>Returns the step that sends a rejected block again, from memory if possible.</summary>
    public NodeStep Resend(BlockId rejected) => new NodeStep.Resend(rejected) { Buffered = buffer?.Find(rejected) };

    /// <summary>Corrects the store's verdict on a polled head that it has not made canonical yet, or could not read.</summary>
    public HeadRelation Relate(BlockId head, HeadRelation stored) =>
        stored == HeadRelation.Replaced || Relate(head) == TipRelation.Barred ? stored : HeadRelation.Canonical;

    /// <summary>Returns true once for each block that the tip path can send to a client with this head.</summary>
    public bool TryAnnounceChild(BlockId? head, IReadOnlyList<BlockId> withheld)
    {
        if (head is null || buffer?.FindChild(head.Value, withheld) is not { } child || child.Id == _announcedChild) return false;
        _announcedChild = child.Id;
        return true;
    }

    /// <summary>Limits the time for which a step of the control path can delay the tip path.</summary>
    /// <param name="head">The client's last known head, or null.</param>
    public NodeStep LimitStoreAccess(NodeStep step, DriverState state, BlockId? head)
    {
        if (buffer is null || step is NodeStep.Wait || step.Store == StoreAccess.None) return step;
        bool delaysNewBlock = state is DriverState.Following { Blocks.SinceForkchoice: > 0 } && IsOnTipPath(state);
        if (step is NodeStep.GetHeads && delaysNewBlock) return step with { Store = StoreAccess.None };
        bool isNearTip = head is { } known ? buffer.Covers(known.Number) : buffer.Newest is not null;
        bool needsStore = state is DriverState.Reorging || heads.IsReorgedOut;
        return isNearTip && !needsStore ? step with { Store = StoreAccess.Brief } : step;
    }

    private bool IsBetweenBlocks(DriverState.Delivering state) =>
        state.Blocks.Delivered == heads.Known!.Unsafe && !state.Blocks.NeedsForkchoice;

    private TipRelation Relate(BlockId block) => buffer?.Relate(block) ?? TipRelation.Barred;
}
