using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// Selects the block of a call. Waiting calls hold only this selector; <see cref="BlockResolver"/> loads the block when it is
/// needed.
/// </summary>
/// <param name="Number">The height, or null if selected by hash only.</param>
/// <param name="Hash">The hash. With a height, the block at that height must have this hash.</param>
/// <param name="Tag">The tag that the height and hash were resolved from.</param>
internal readonly record struct BlockSelector(ulong? Number, Hash32? Hash = null, string? Tag = null)
{
    /// <summary>
    /// True if this call has already seen the block as canonical. It is then returned even if it was just reorged out.
    /// </summary>
    public bool IsKnown { get; private init; }

    public static BlockSelector Of(Hash32 hash) => new(null, hash);

    public static BlockSelector Known(BlockId block) => Known(block.Hash);

    public static BlockSelector Known(Hash32 hash) => Of(hash) with { IsKnown = true };
}
