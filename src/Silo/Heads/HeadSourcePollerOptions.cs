namespace OpSync.Silo.Heads;

/// <summary>How often endpoints are asked.</summary>
public sealed record HeadSourcePollerOptions
{
    /// <summary>Time between two questions for the heads.</summary>
    public TimeSpan SourcePeriod { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>Time between two questions for the signer, as in op-node.</summary>
    public TimeSpan SignerPeriod { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The same while blocks come that somebody else signed: an L1 block.</summary>
    public TimeSpan SignerDoubtPeriod { get; init; } = TimeSpan.FromSeconds(12);

    /// <summary>The same after a failure.</summary>
    public TimeSpan SignerRetry { get; init; } = TimeSpan.FromSeconds(30);
}
