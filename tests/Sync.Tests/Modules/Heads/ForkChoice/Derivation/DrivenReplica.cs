using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;
using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice.Derivation;

/// <summary>The tags that users see on a replica, as the production planner sets them. It executes blocks instantly.</summary>
/// <param name="findCommonAncestor">Returns the highest block that the chains of two blocks share.</param>
internal sealed class DrivenReplica(Func<BlockId, BlockId, BlockId> findCommonAncestor)
{
    private readonly ClientHeads _heads = new();
    private ForkchoicePlanner? _planner;
    private BlockId? _head;
    private bool _isStandby;

    public HeadTags Tags { get; private set; }

    /// <summary>Applies an update from the replica's own op-node, during which OpSync is on standby.</summary>
    public void FollowOpNode(BlockId head, BlockId safe, BlockId finalized)
    {
        _head = head;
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
        bool isAhead = Tags.Safe is { } safe && safe != head && Contains(safe, head);
        if (isAhead || !IsOnChain(Tags.Finalized)) return;

        // A failover needs a block that the client lacks.
        if (_isStandby && head.Number < Tags.Safe?.Number) return;
        _isStandby = false;

        _planner ??= new ForkchoicePlanner(_heads);
        NodeSyncTarget target = new(head, choice.HasSafeMajority || choice.IsSafeHeld ? choice.Safe : null, choice.Finalized)
        {
            IsSafeHeld = choice.IsSafeHeld,
            HasSources = true,
            Sources = [.. choice.SourceProgress],
            HeadTime = chain.Unsafe?.Block.Timestamp ?? 0,
        };
        if (IsReorgPostponed(_planner, target, now)) return;

        _head = head;
        NodeHeads client = new(head, Tags.Safe, Tags.Finalized);
        _heads.OnHeads(new(client, HeadRelation.Canonical) { IsSafeReorgedOut = !IsOnChain(Tags.Safe) }, blocks: null);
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

        bool IsOnChain(BlockId? block) => block is not { } id || Contains(head, id);

        bool IsLinked(BlockId? block) => IsOnChain(block) || Contains(block!.Value, head);
    }

    /// <summary>Consults the planner as <see cref="EngineDriver"/> does after it has located a client on a fork.</summary>
    private bool IsReorgPostponed(ForkchoicePlanner planner, NodeSyncTarget target, Instant now)
    {
        if (_head is not { } own) return false;
        BlockId ancestor = findCommonAncestor(own, target.Top);
        if (ancestor == own || ancestor == target.Top) return false;
        _heads.OnHeads(new(new NodeHeads(own, Tags.Safe, Tags.Finalized), HeadRelation.Replaced), blocks: null);
        return planner.FindReorgObstacle(ancestor.Number, target, now) is not null;
    }

    private bool Contains(BlockId tip, BlockId block) => findCommonAncestor(tip, block) == block;
}
