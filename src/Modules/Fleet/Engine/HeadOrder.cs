using OpSync.Codec.Primitives;
using OpSync.Modules.Fleet.Driving;

namespace OpSync.Modules.Fleet.Engine;

/// <summary>Completes a forkchoice update, so that it leaves the client with finalized ≤ safe ≤ head.</summary>
/// <remarks>
/// A client keeps a tag that an update omits, and accepts tags that cross. Each substitute is a block that is certainly safe or
/// finalized and an ancestor of the head: the finalized block for the safe one, and genesis for the finalized one.
/// </remarks>
internal sealed class HeadOrder(ClientHeads heads, BlockId? genesis)
{
    /// <summary>False after a failed query, when the client's safe block may be higher than the last known one.</summary>
    private bool AreTagsCurrent => heads.Known is { AreTagsKnown: true };

    /// <summary>Returns the chain's tags, with the finalized block as safe if it would pass the client's safe block.</summary>
    public HeadTags RaiseSafe(HeadTags tags)
    {
        // A client that stores a zero hash loses an unreadable safe block in any case.
        bool mayRaise = AreTagsCurrent || heads.Traits.ZeroHash == ZeroHashEffect.Stored;
        bool passesSafe = tags.Safe is null && HeightOf(heads.Tags.Safe) < HeightOf(tags.Finalized);
        return mayRaise && passesSafe ? tags with { Safe = tags.Finalized } : tags;
    }

    /// <summary>Returns the values for the tags that an update omits; null if the client's own ones stay in order.</summary>
    /// <param name="forkPoint">The common ancestor if the update reorgs the client; otherwise null.</param>
    public HeadTags? RepairOwnTags(BlockId head, HeadTags sent, BlockId? forkPoint)
    {
        BlockId? safe = sent.Safe ?? heads.Tags.Safe;
        bool isSafeDead = sent.Safe is null && IsDead(safe, heads.DeadSafe, forkPoint, head);
        bool dropsSafe = isSafeDead && HeightOf(safe) > head.Number;

        // Every repair sets the safe block, which could lower a canonical one that the last poll failed to read.
        if (sent.Safe is null && !isSafeDead && !AreTagsCurrent) return null;

        BlockId? finalized = sent.Finalized ?? heads.Tags.Finalized;
        bool isFinalizedDead = sent.Finalized is null && IsDead(finalized, heads.DeadFinalized, forkPoint, head);
        if (isFinalizedDead && (dropsSafe || HeightOf(finalized) > HeightOf(safe)))
        {
            BlockId? kept = isSafeDead ? genesis : safe;
            return new HeadTags(sent.Safe is null ? UpTo(head, kept) : null, genesis);
        }

        bool isSafePassed = sent.Safe is null && safe?.Number < HeightOf(finalized);
        return dropsSafe || isSafePassed ? new HeadTags(UpTo(head, finalized ?? genesis), null) : null;
    }

    /// <summary>True if the client has lost the block of a tag, and the update does not restore it.</summary>
    /// <remarks>The tags of a client that ignores new heads stay, because its op-node would raise them again.</remarks>
    private bool IsLost(BlockId tag, BlockId head) =>
        tag.Number > head.Number && heads.HasLostTaggedBlock && !heads.IsStuckBelowSafeHead;

    private bool IsDead(BlockId? tag, BlockId? polledAsDead, BlockId? forkPoint, BlockId head) =>
        tag is { } block && (block == polledAsDead || block.Number > forkPoint?.Number || IsLost(block, head));

    private static ulong HeightOf(BlockId? tag) => tag?.Number ?? 0;

    private static BlockId? UpTo(BlockId head, BlockId? tag) => tag?.Number <= head.Number ? tag : null;
}
