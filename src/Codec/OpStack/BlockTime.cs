namespace OpSync.Codec.OpStack;

/// <summary>The block time from a given height on.</summary>
/// <param name="FromNumber">The last block at the previous block time; the next block is the first at this one.</param>
/// <param name="Milliseconds">
/// Block time, 1 to <see cref="MillisecondsMax"/>. Timestamps are whole seconds, so on some chains several blocks share one.
/// </param>
public readonly record struct BlockTime(ulong FromNumber, ulong Milliseconds)
{
    /// <summary>
    /// Maximum block time: the largest 32-bit number of seconds, which is the limit for the initial block time in a rollup
    /// config.
    /// </summary>
    public const ulong MillisecondsMax = 1_000ul * uint.MaxValue;
}
