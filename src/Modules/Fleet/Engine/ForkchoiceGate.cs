using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Builds every forkchoice update, and checks its invariants without reading the store.</summary>
/// <remarks>
/// The other classes of the driver propose only updates that pass, so a violation is a bug in one of them. It must not reach the
/// client, which moves its head before it validates the other two hashes, and accepts tags that fall or cross.
/// </remarks>
/// <param name="onViolation">Receives the description of each violation.</param>
internal sealed class ForkchoiceGate(ClientHeads heads, Action<string> onViolation, BlockId? genesis = null)
{
    private readonly HeadOrder _order = new(heads, genesis);
    private NodeStep.UpdateForkchoice? _last;
    private HeadTags _rejectedOwnTags;

    /// <summary>The last update that was built.</summary>
    public NodeStep.UpdateForkchoice Last => _last!;

    /// <summary>Returns the update, without any tag that violates an invariant. Returns null if its head violates one.</summary>
    public NodeStep.UpdateForkchoice? Build(NodeStep.ProposeForkchoice proposal, DriverState state, NodeSyncTarget target)
    {
        BlockId head = proposal.Head;
        if (FindHeadViolation(proposal, state) is { } violation)
        {
            onViolation($"The head {head} {violation}. The update is not sent.");
            return null;
        }

        BlockId? finalized = Admit("finalized", proposal.Tags.Finalized, proposal, state, floor: null, target.Finalized);
        BlockId? safe = Admit("safe", proposal.Tags.Safe, proposal, state, floor: finalized, target.Safe);
        HeadTags tags = _order.RaiseSafe(new HeadTags(safe, finalized));
        _last = new NodeStep.UpdateForkchoice(head, tags.Safe, tags.Finalized)
        {
            Store = proposal.Store,
            KeepsHead = proposal.KeepsHead,
            Own = SelectOwnTags(head, tags, (state as DriverState.Reorging)?.Blocks.ForkPoint),
        };
        return _last;
    }

    /// <summary>Records that the client rejected the safe and finalized blocks of the last update.</summary>
    public void OnRejected()
    {
        if (Last.Own != default) _rejectedOwnTags = heads.Tags;
    }

    /// <summary>True if two blocks can be on one branch, with the first one at or below the second.</summary>
    private static bool IsAtOrBelow(BlockId lower, BlockId upper) => lower.Number < upper.Number || lower == upper;

    private string? FindHeadViolation(NodeStep.ProposeForkchoice proposal, DriverState state)
    {
        BlockId own = heads.Known!.Unsafe;
        bool isKnownToClient = state switch
        {
            DriverState.Delivering delivering => proposal.Head == delivering.Blocks.Delivered,
            DriverState.ElSync elSync => proposal.Head == elSync.Tracker.Target || proposal.Head == own,
            DriverState.Unknown or DriverState.Locating => false,
        };
        if (!isKnownToClient) return "is not the last block that the client was sent";

        // The store's check before the call, that the head is still canonical, skips these two.
        if (proposal.KeepsHead && proposal.Head != own) return "is not the client's head, which the update should keep";
        bool extends = state is DriverState.Following && proposal.Head.Number >= own.Number;
        return proposal.Store == StoreAccess.None && !extends ? "would reorg the client on the tip path" : null;
    }

    /// <summary>Returns the tag, or null if it violates an invariant.</summary>
    /// <param name="floor">The finalized block of the same update, or null.</param>
    /// <param name="ceiling">Fork choice's head of that kind, or null if it has none.</param>
    private BlockId? Admit(
        string name, BlockId? proposed, NodeStep.ProposeForkchoice proposal, DriverState state, BlockId? floor, BlockId? ceiling)
    {
        if (proposed is not { } tag) return null;
        string? violation = tag switch
        {
            _ when proposal.Store == StoreAccess.None => "is on the tip path, which does not check it against the store",
            _ when !IsAtOrBelow(tag, proposal.Head) => $"cannot be an ancestor of the head {proposal.Head}",
            _ when ceiling is not { } limit || tag.Number > limit.Number => $"is above the chain's {name} head",
            _ when floor is { } finalized && !IsAtOrBelow(finalized, tag) => $"cannot descend from the finalized {finalized}",
            _ when tag.Number < heads.FindFinalizedFloor(state) => "is below the client's canonical finalized block",
            _ => null,
        };
        if (violation is null) return tag;
        onViolation($"The {name} block {tag} {violation}. The update is sent without it.");
        return null;
    }

    /// <summary>Returns the tags to send in place of a zero hash that might erase one, or leave one out of order.</summary>
    private (BlockId? Safe, BlockId? Finalized) SelectOwnTags(BlockId head, HeadTags sent, BlockId? forkPoint)
    {
        HeadTags own = heads.Tags;
        if (own == _rejectedOwnTags) return default;

        ZeroHashEffect zero = heads.Traits.ZeroHash;
        HeadTags? repaired = zero == ZeroHashEffect.Stored ? null : _order.RepairOwnTags(head, sent, forkPoint);
        if (zero == ZeroHashEffect.Ignored) return (repaired?.Safe, repaired?.Finalized);

        BlockId? safe = repaired?.Safe ?? Keep(own.Safe);
        BlockId? finalized = repaired?.Finalized ?? Keep(own.Finalized);
        return (sent.Safe is null ? safe : null, sent.Finalized is null ? finalized : null);

        BlockId? Keep(BlockId? tag) => tag?.Number <= head.Number && tag != heads.DeadFinalized ? tag : null;
    }
}
