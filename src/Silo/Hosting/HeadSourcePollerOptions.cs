namespace OpSync.Silo.Hosting;

/// <summary>Polling intervals for trusted sources and L1.</summary>
public sealed record HeadSourcePollerOptions
{
    /// <summary>Interval for polling the heads while gossip delivers the new blocks.</summary>
    public TimeSpan SourcePeriod { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>Interval for polling the signer, as in op-node.</summary>
    public TimeSpan SignerPeriod { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Signer polling interval while blocks from an unknown signer arrive: one L1 block time.</summary>
    public TimeSpan SignerDoubtPeriod { get; init; } = TimeSpan.FromSeconds(12);

    /// <summary>Signer polling interval after a failure.</summary>
    public TimeSpan SignerRetry { get; init; } = TimeSpan.FromSeconds(30);
}
