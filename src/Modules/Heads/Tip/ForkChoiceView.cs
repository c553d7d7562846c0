using OpSync.Codec.Primitives;

namespace OpSync.Modules.Heads.Tip;

/// <summary>The last result of fork choice that a silo has received. It limits the tip path, however old it is.</summary>
/// <param name="Head">The selected unsafe head.</param>
/// <param name="HeadParent">Its parent hash; zero if unknown.</param>
/// <param name="Stored">The top of the contiguous stored chain, or null.</param>
/// <param name="Excluded">Blocks that are not canonical. Their descendants are excluded too.</param>
internal sealed record ForkChoiceView(BlockId Head, Hash32 HeadParent, BlockId? Stored, IReadOnlyList<BlockId> Excluded)
{
    /// <summary>False until fork choice has selected a head since its start. Any higher block may then be excluded.</summary>
    public bool AreExclusionsKnown { get; init; } = true;

    /// <summary>True if the view is from before a restart without the store. Clients may be far above its head.</summary>
    public bool IsPersisted { get; init; }
}
