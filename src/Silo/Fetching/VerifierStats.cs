namespace OpSync.Silo.Fetching;

/// <summary>
/// Counts where the verifier sent well-formed blocks. Written only by the verifier; safe to read from any thread.
/// </summary>
public sealed class VerifierStats
{
    private long _decided;
    private long _quarantined;

    /// <summary>Blocks sent directly to the store writer because their hash was known at request time.</summary>
    public long Decided => Interlocked.Read(ref _decided);

    /// <summary>Blocks that went to quarantine, until their range promotes or rejects them.</summary>
    public long Quarantined => Interlocked.Read(ref _quarantined);

    internal void CountDecided() => Interlocked.Increment(ref _decided);

    internal void CountQuarantined() => Interlocked.Increment(ref _quarantined);
}
