using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Rpc;

/// <summary>A block that a call means. Calls wait with its name only: <see cref="BlockResolver"/> reads it when it is looked
/// at.</summary>
/// <param name="Number">Its height; null where the hash alone tells.</param>
/// <param name="Hash">Its hash; with a height, the only one that counts there.</param>
/// <param name="Tag">What led to both.</param>
internal readonly record struct BlockSelector(ulong? Number, Hash32? Hash = null, string? Tag = null)
{
    /// <summary>True if this call has seen that it is canonical. Then it has the block, also if the chain has just left
    /// it.</summary>
    public bool IsKnown { get; private init; }

    public static BlockSelector Of(Hash32 hash) => new(null, hash);

    public static BlockSelector Known(BlockId block) => Known(block.Hash);

    public static BlockSelector Known(Hash32 hash) => Of(hash) with { IsKnown = true };
}
