using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>The safe and finalized blocks of a client or of a forkchoice update.</summary>
/// <param name="Safe">Null if there is none, or if it stays as it is.</param>
/// <param name="Finalized">Likewise.</param>
internal readonly record struct HeadTags(BlockId? Safe, BlockId? Finalized)
{
    /// <summary>Returns the tags that a client with this head should have, if its head is on the target's chain.</summary>
    public static HeadTags UpTo(BlockId head, in NodeSyncTarget target) => new(
        target.Safe?.Number > head.Number ? head : target.Safe, target.Finalized?.Number > head.Number ? head : target.Finalized);

    /// <summary>True if sending these tags would change those of a client.</summary>
    public bool Changes(NodeHeads heads) => (Safe ?? heads.Safe, Finalized ?? heads.Finalized) != (heads.Safe, heads.Finalized);
}
