using OpSync.Codec.Primitives;
using OpSync.Sync.Heads.ForkChoice;
using OpSync.Sync.Nodes;
using OpSync.Sync.Nodes.Engine;

namespace OpSync.Sync.Tests.Heads.Derivation;

/// <summary>The tags that users see on a replica, as the production planner sets them. It executes blocks instantly.</summary>
/// <param name="contains">Returns true if the second block is the first one or its ancestor.</param>
internal sealed class DrivenReplica(Func<BlockId, BlockId, bool> contains)
{
    private readonly ClientHeads _heads = new();
    private ForkchoicePlanner? _planner;
    private bool _isStandby;

    public HeadTags Tags { get; private set; }

    /// <summary>Applies an update from the replica's own op-node, during which OpSync is on standby.</summary>
    public void FollowOpNode(BlockId safe, BlockId finalized)
    {
        Tags = new HeadTags(safe, finalized);
        _isStandby = true;
        _planner?.OnStandby();
    }

    /// <summary>Discards the driver's state, as a restart of OpSync does.</summary>
    public void RestartDriver() => _planner = null;

    /// <summary>Sends the replica the update that follows from the published heads, if any.</summary>
    public void Drive(ChainHeads chain, Instant now)
    {
        if (chain is not { ContiguousHead: { } head, ForkChoice: { } choice }) return;
        bool isAhead = Tags.Safe is { } safe && safe != head && contains(safe, head);
        if (isAhead || !IsOnChain(Tags.Finalized)) return;

        // A failover needs a block that the client lacks.
        if (_isStandby && head.Number < Tags.Safe?.Number) return;
        _isStandby = false;

        NodeHeads client = new(head, Tags.Safe, Tags.Finalized);
        _heads.OnHeads(new(client, HeadRelation.Canonical) { IsSafeReorgedOut = !IsOnChain(Tags.Safe) }, blocks: null);
        _planner ??= new ForkchoicePlanner(_heads);
        NodeSyncTarget target = new(head, choice.HasSafeMajority || choice.IsSafeHeld ? choice.Safe : null, choice.Finalized)
        {
            IsSafeHeld = choice.IsSafeHeld,
            Sources = [.. choice.SourceProgress],
            HeadTime = chain.Unsafe?.Block.Timestamp ?? 0,
        };
        DriverState.Following state = new(new PayloadDeliveryCursor(head));
        NodeStep? step = _planner.Next(state, target, now);
        if (step is NodeStep.Confirm && IsLinked(target.Safe) && IsLinked(target.Finalized))
        {
            _planner.OnConfirmed(HeadTags.UpTo(head, target));
            step = _planner.Next(state, target, now);
        }

        if (step is not NodeStep.ProposeForkchoice { Tags: var tags }) return;
        _planner.OnAccepted(new NodeStep.UpdateForkchoice(head, tags.Safe, tags.Finalized));
        Tags = new HeadTags(tags.Safe ?? Tags.Safe, tags.Finalized ?? Tags.Finalized);

        bool IsOnChain(BlockId? block) => block is not { } id || contains(head, id);

        bool IsLinked(BlockId? block) => IsOnChain(block) || contains(block!.Value, head);
    }
}
