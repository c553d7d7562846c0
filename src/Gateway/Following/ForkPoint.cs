using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Following;

/// <summary>The result of comparing a reader's last block with a head.</summary>
internal closed record ForkPoint
{
    /// <summary>No stored block shows that the two are on different branches.</summary>
    internal sealed record None : ForkPoint;

    /// <summary>The blocks above the common ancestor were reorged out.</summary>
    internal sealed record Found(BlockId Ancestor) : ForkPoint;

    /// <summary>The reader's block was reorged out, but its ancestors are not stored, or the reorg is too deep.</summary>
    internal sealed record Untraceable : ForkPoint;

    /// <summary>Canonical blocks do not link the head to a height, because of a gap or because the head is outdated.</summary>
    /// <param name="IsReorgedOut">True if the heights above it already show that the reader's block was reorged out.</param>
    internal sealed record Unlinked(ulong Number, bool IsReorgedOut) : ForkPoint;
}
