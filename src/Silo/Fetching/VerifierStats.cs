namespace OpSync.Silo.Fetching;

/// <summary>Counts which way well-formed blocks left the silo's verifier. Written by the verifier, read by anyone.</summary>
public sealed class VerifierStats
{
    private long _decided;
    private long _quarantined;

    /// <summary>Blocks that went straight to the store writer, because their hash was known when they were asked for.</summary>
    public long Decided => Interlocked.Read(ref _decided);

    /// <summary>Blocks that went to quarantine, until their range promotes or rejects them.</summary>
    public long Quarantined => Interlocked.Read(ref _quarantined);

    internal void CountDecided() => Interlocked.Increment(ref _decided);

    internal void CountQuarantined() => Interlocked.Increment(ref _quarantined);
}
