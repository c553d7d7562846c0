namespace OpSync.Sync.Heads;

/// <summary>A confirmed conflict between the trusted sources and the sequencer.</summary>
/// <param name="First">Lowest height at which they are known to have different blocks.</param>
/// <param name="Common">Highest height at which they are known to have the same block.</param>
public sealed record SourceDispute(ulong First, ulong Common, DateTimeOffset Since);
