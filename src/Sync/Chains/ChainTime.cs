namespace OpSync.Sync.Chains;

/// <summary>The current time on both clocks.</summary>
/// <param name="Steady">Monotonic time, for leases and timeouts.</param>
/// <param name="Wall">Wall-clock time, for what is stored or shown to callers.</param>
internal readonly record struct ChainTime(TimeSpan Steady, DateTimeOffset Wall);
