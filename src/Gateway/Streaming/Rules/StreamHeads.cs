using OpSync.Codec.Primitives;

namespace OpSync.Gateway.Streaming.Rules;

/// <summary>The values of a <c>heads</c> record.</summary>
/// <param name="Safe">The highest sent block that a stream with <c>head=safe</c> would have sent, or null.</param>
/// <param name="Finalized">The same for <c>head=finalized</c>.</param>
/// <param name="HasCaughtUp">True if the stream has reached its own head.</param>
internal sealed record StreamHeads(BlockId? Safe, BlockId? Finalized, bool HasCaughtUp)
{
    /// <summary>The values before the first block.</summary>
    public static StreamHeads None { get; } = new(null, null, HasCaughtUp: false);
}
