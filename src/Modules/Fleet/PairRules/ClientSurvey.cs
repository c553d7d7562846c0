using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;
using OpSync.Modules.Fleet.Engine;

namespace OpSync.Modules.Fleet.PairRules;

/// <summary>A reachable client, compared with this instance's chain.</summary>
/// <param name="PolledAt">When the poll that returned the heads was sent.</param>
internal readonly record struct ClientSituation(NodeHeads Heads, Instant PolledAt)
{
    /// <summary>Number of blocks by which its head is below the newest known one.</summary>
    public ulong Lag { get; init; }

    public BlockSupply Supply { get; init; }

    /// <summary>Height of the safe head that this instance can send; 0 if it has none.</summary>
    public ulong Safe { get; init; }

    /// <summary>True if that safe head is on the client's branch, and would raise the client's.</summary>
    public bool CanRaiseSafe { get; init; }
}

/// <summary>Determines what this instance could do for a client. The owner and the standby use the same criteria.</summary>
internal sealed class ClientSurvey(TipFollower tip)
{
    private (NodeStepResult.HeadsReported Result, Instant SentAt)? _poll;
    private Instant? _pendingPollAt;

    public void OnStep(NodeStep step, Instant now) => _pendingPollAt = step is NodeStep.GetHeads ? now : null;

    public void OnResult(NodeStepResult result)
    {
        if (_pendingPollAt is not { } sentAt) return;
        _poll = result is NodeStepResult.HeadsReported polled ? (polled, sentAt) : null;
    }

    /// <summary>Returns null if the last poll failed.</summary>
    /// <param name="head">The client's head, as polled or as accepted since.</param>
    /// <param name="rejected">A block that the client has rejected, or null.</param>
    public ClientSituation? Describe(BlockId head, NodeSyncTarget? target, BlockId? rejected)
    {
        if (_poll is not var (polled, sentAt)) return null;

        NodeHeads heads = polled.Heads;
        ClientSituation situation = new(heads, sentAt);
        if (target is not { } chain) return situation;

        // A head that this instance has sent since the poll is on its chain.
        bool isPolledHead = head == heads.Unsafe;
        HeadRelation relation = isPolledHead ? tip.Relate(head, polled.Relation) : HeadRelation.Canonical;
        ulong newest = tip.Newest(chain.Top).Number;
        ulong safe = chain.IsSafeHeld ? 0 : chain.Safe?.Number ?? 0;
        bool hasLowerSafe = heads.AreTagsKnown && Math.Min(safe, head.Number) > (heads.Safe?.Number ?? 0);
        return situation with
        {
            Lag = newest - Math.Min(newest, head.Number),
            Supply = FindSupply(head, relation, isPolledHead ? polled : null, chain, rejected),
            Safe = safe,
            CanRaiseSafe = hasLowerSafe && relation is HeadRelation.Canonical or HeadRelation.Unknown,
        };
    }

    /// <param name="polled">Null if the head has changed since the last poll.</param>
    private BlockSupply FindSupply(
        BlockId head, HeadRelation relation, NodeStepResult.HeadsReported? polled, NodeSyncTarget target, BlockId? rejected)
    {
        if (tip.HasChild(head, rejected)) return BlockSupply.NextBlock;

        bool isReorgedOut = relation is HeadRelation.Replaced or HeadRelation.Left;
        bool isBelow = head.Number < target.Top.Number;
        if (!isBelow && !isReorgedOut) return BlockSupply.None;
        if (target.UnconfirmedHeight is not null || polled is { HasStoreFault: true }) return BlockSupply.Unconfirmed;
        if (!isBelow) return BlockSupply.OtherBranch;
        if (isReorgedOut || polled is null) return BlockSupply.NextBlock;
        if (polled.NextStored is not { } next) return BlockSupply.AfterBackfill;
        return next == rejected ? BlockSupply.None : BlockSupply.NextBlock;
    }
}
