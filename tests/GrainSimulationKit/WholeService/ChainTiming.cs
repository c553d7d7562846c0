namespace OpSync.GrainSimulationKit.WholeService;

/// <param name="BatchSeconds">Interval between batches.</param>
/// <param name="EpochSeconds">L1 finalizes a block two to three epochs after it.</param>
internal sealed record ChainTiming(ulong BlockMilliseconds, ulong BatchSeconds, ulong EpochSeconds)
{
    public static ChainTiming Mainnet { get; } = new(2_000, BatchSeconds: 120, EpochSeconds: 384);

    public TimeSpan BlockTime => TimeSpan.FromMilliseconds(BlockMilliseconds);

    /// <summary>L1 blocks per epoch.</summary>
    public int EpochSlots => (int)EpochSeconds / TrueRollup.L1BlockSeconds;

    /// <summary>A devnet whose L1 has short epochs, so that a run of a few minutes finalizes blocks.</summary>
    public static ChainTiming Devnet(ulong blockMilliseconds) => new(blockMilliseconds, BatchSeconds: 24, EpochSeconds: 48);
}
