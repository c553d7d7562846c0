namespace OpSync.SimulationKit.Derivation;

/// <summary>The parameters of a simulated rollup. All durations are in slots, each with one L1 block.</summary>
/// <param name="Epoch">L1 finalizes two epochs back.</param>
/// <param name="ChallengeWindow">Additional delay of finality with alt-DA.</param>
/// <param name="Window">The sequencing window.</param>
internal sealed record RollupPlan(
    int Hardfork, int Epoch = 8, int OriginLag = 4, int BatchInterval = 5, int BatchBacklog = 0, int ChallengeWindow = 0,
    bool HasSpans = true, bool HasInterop = false, int Window = 150)
{
    /// <summary>Windows and batch intervals of hours are divided by this, so that a seed takes milliseconds.</summary>
    private const int Scale = 24;

    private static readonly TimeSpan Slot = TimeSpan.FromSeconds(12);

    /// <summary>The block time of L1. A rollup cannot be slower than its L1, so it is also that of L2.</summary>
    public uint SlotMilliseconds { get; init; } = 12_000;

    /// <summary>The slot from which L1 has another block time; null if it never changes.</summary>
    public (int Slot, uint Milliseconds)? SpeedUp { get; init; }

    /// <summary>Applies the batch interval, windows, L1 finality and interop of a profile. Blocks remain one per slot.</summary>
    public RollupPlan With(ChainProfile profile)
    {
        bool hasSlowBatches = profile.BatchInterval > TimeSpan.FromHours(1);
        return this with
        {
            Epoch = (int)(Epoch * (profile.L1FinalityDelay / ChainProfile.OpMainnet.L1FinalityDelay)),
            BatchInterval = (int)(profile.BatchInterval / Slot) / (hasSlowBatches ? Scale : 1),
            BatchBacklog = hasSlowBatches ? 0 : BatchBacklog,
            ChallengeWindow = (int)profile.ChallengeWindow / Scale,
            HasInterop = profile.HasInterop,
            Window = (int)profile.BatchWindow / Scale,
        };
    }
}
