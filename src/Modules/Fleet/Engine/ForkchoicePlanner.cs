using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Decides when a client needs a forkchoice update after stored blocks, and which tags the update carries.</summary>
internal sealed class ForkchoicePlanner(ClientHeads heads)
{
    /// <summary>
    /// A client whose tags cannot be read gets none for this long, because they may be higher than the chain's. A query that
    /// fails for longer is of a pruned block, which only new tags replace.
    /// </summary>
    private static readonly TimeSpan UnreadableTagsWait = TimeSpan.FromMinutes(1);

    /// <summary>Time for which new blocks take priority over an update of the safe and finalized heads.</summary>
    private static readonly TimeSpan TagDelayMax = TimeSpan.FromSeconds(10);

    private readonly SafeFinalizedTracker _confirmations = new();
    private readonly ClientSafeHead _safeHead = new();
    private Instant? _hasTagsSince;   // since when this driver has had a safe head for the client
    private Instant? _tagsCheckedAt;
    private BlockId? _tagsCheckedFor;

    /// <summary>Proposes a forkchoice update, or the query that must precede it. Null if the client is up to date.</summary>
    public NodeStep? Next(DriverState.Delivering state, NodeSyncTarget target, Instant now)
    {
        BlockId head = state.Blocks.Delivered;
        NodeHeads known = heads.Known!;
        bool isBatch = state.Blocks.SinceForkchoice > 0;
        bool isCurrent = !isBatch && known.Unsafe == head;
        _safeHead.Observe(known.Safe, target, now);
        if (target.Safe is not null) _hasTagsSince ??= now;

        // op-reth ignores the tags of an update to an ancestor of its head.
        bool mayCarryTags = isBatch || (isCurrent && state is DriverState.Following);
        HeadTags tags = Limit(_confirmations.TakeConfirmed(target), state, target, now);
        if (!mayCarryTags || !tags.Changes(known)) tags = default;
        if (mayCarryTags && tags == default)
        {
            HeadTags wanted = Limit(HeadTags.UpTo(head, target), state, target, now);
            if (wanted.Changes(known) && _confirmations.TryBeginConfirmation(head, wanted, isBatch, now))
            {
                return new NodeStep.Confirm(head, target) { ClientHead = state is DriverState.Reorging ? null : known.Unsafe };
            }
        }

        _tagsCheckedAt = now;
        _tagsCheckedFor = head;
        bool isUpToDate = isCurrent && !state.Blocks.NeedsForkchoice && tags == default;
        return isUpToDate ? null : new NodeStep.ProposeForkchoice(head, tags);
    }

    /// <summary>Returns why a client on another branch is not reorged yet; null if it may be.</summary>
    /// <remarks>
    /// When derivation replaces a signed block, the replacement becomes both the safe and the unsafe head. The sequencer can sign
    /// the old branch for minutes, and fork choice follows it until the sources have read the same batch.
    /// </remarks>
    /// <param name="forkPoint">Height of the highest block that the client shares with the chain.</param>
    public RetryStatus? FindReorgObstacle(ulong forkPoint, NodeSyncTarget target, Instant now)
    {
        BlockId head = heads.Known!.Unsafe;
        if (heads.Known.Safe != head || !_safeHead.HoldsBranch(head, forkPoint, target, now)) return null;
        string text = $"The client's safe block {head.Number} is on another branch, which L1 may confirm. "
            + "OpSync waits up to 1 hour for the trusted sources to derive that far. Check them if this lasts.";
        return RetryStatus.ForChain(NodeState.Waiting, text, RetryStatus.UsualDelay);
    }

    /// <summary>True if new blocks have kept the client so busy that <see cref="Next"/> must run between two of them.</summary>
    /// <remarks>That happens once per head, or a client that responds slowly would get only tags.</remarks>
    public bool AreTagsOverdue(BlockId head, Instant now)
    {
        _tagsCheckedAt ??= now;
        return head != _tagsCheckedFor && now - _tagsCheckedAt >= TagDelayMax;
    }

    /// <inheritdoc cref="SafeFinalizedTracker.OnConfirmed"/>
    public void OnConfirmed(HeadTags tags) => _confirmations.OnConfirmed(tags);

    /// <summary>Records that the client accepted an update.</summary>
    public void OnAccepted(NodeStep.UpdateForkchoice sent)
    {
        if (sent.Safe is { } safe) _safeHead.OnAccepted(safe);
        if ((sent.Safe ?? sent.Finalized) is not null) _confirmations.OnAccepted();
    }

    /// <summary>Records that the client rejected the safe and finalized blocks of an update.</summary>
    public void OnRejected(NodeStep.UpdateForkchoice sent, Instant now)
    {
        if ((sent.Safe ?? sent.Finalized) is not null) _confirmations.OnRejected(now);
    }

    /// <summary>Records that another driver may have the client, so driving it again is a takeover.</summary>
    public void OnStandby()
    {
        _safeHead.OnStandby();
        _hasTagsSince = null;
        _tagsCheckedAt = null;
    }

    /// <inheritdoc cref="SafeFinalizedTracker.Reset"/>
    public void OnPositionLost() => _confirmations.Reset();

    /// <summary>Drops the tags that might leave the client's heads out of order.</summary>
    private HeadTags KeepInOrder(HeadTags tags, DriverState state)
    {
        // The poll after the first update shows whether the client's head moves.
        NodeHeads known = heads.Known!;
        if (heads.Traits.MayIgnoreHead && !heads.HasAccepted && state is DriverState.Following)
        {
            if (tags.Safe?.Number > known.Unsafe.Number) tags = tags with { Safe = null };
            if (tags.Finalized?.Number > known.Unsafe.Number) tags = tags with { Finalized = null };
        }

        // Without a tag, such a client would get a zero hash, which erases its own.
        if (known.AreTagsKnown || heads.Traits.ZeroHash == ZeroHashEffect.Stored) return tags;

        // A finalized block alone can pass an unreadable safe block, and as the safe block it can lower that one.
        return tags.Safe is not null || tags.Finalized?.Number <= known.Safe?.Number ? tags : default;
    }

    /// <summary>Drops the tags that would lower one that the client must keep.</summary>
    private HeadTags Limit(HeadTags tags, DriverState state, NodeSyncTarget target, Instant now)
    {
        bool mayHaveHigherTags = !heads.WereTagsKnown && now - _hasTagsSince < UnreadableTagsWait;
        if (mayHaveHigherTags && heads.Traits.ZeroHash != ZeroHashEffect.Stored) return default;

        // Otherwise each retry would lower the safe head that the client's op-node has set.
        if (heads.IsStuckBelowSafeHead) return default;

        tags = KeepInOrder(tags, state);

        // A more recent driver may have set that block.
        ulong? floor = heads.FindFinalizedFloor(state);
        if (tags.Safe?.Number < floor) tags = tags with { Safe = null };
        if (tags.Finalized?.Number < floor) tags = tags with { Finalized = null };

        if (heads.Known!.Safe is not { } own || tags.Safe is not { } safe) return tags;
        bool isReplaced = state is DriverState.Reorging reorg && own.Number > reorg.Blocks.ForkPoint?.Number;
        if (safe.Number >= own.Number || isReplaced || heads.IsSafeOffChain(state)) return tags;

        // Only the chain's safe head can lower a canonical one. A substitute for it, such as the finalized block, cannot.
        return safe == target.Safe && !_safeHead.IsHeld(target, now) ? tags : tags with { Safe = null };
    }
}
