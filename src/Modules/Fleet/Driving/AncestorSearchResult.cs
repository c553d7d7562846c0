using OpSync.Codec.Primitives;

namespace OpSync.Modules.Fleet.Driving;

/// <summary>How a <see cref="CommonAncestorSearch"/> ended.</summary>
internal closed record AncestorSearchResult
{
    /// <summary>The search found the common ancestor.</summary>
    /// <param name="IsAssumed">True if the block is not stored here, and is therefore unverified.</param>
    public sealed record Found(BlockId Block, bool IsAssumed) : AncestorSearchResult;

    /// <summary>The node cannot report its block at a height that the search needs.</summary>
    public sealed record Pruned(ulong Height) : AncestorSearchResult;

    /// <summary>The node no longer has a block at a height that it had before, which means that it was rewound.</summary>
    public sealed record BlocksLost : AncestorSearchResult;

    /// <summary>The node's blocks differ down to genesis.</summary>
    public sealed record NoSharedBlock : AncestorSearchResult;
}
