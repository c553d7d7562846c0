namespace OpSync.Sync.Fetching;

/// <summary>Arithmetic on monotonic times, where <see cref="TimeSpan.MaxValue"/> means never.</summary>
internal static class Monotonic
{
    /// <summary>Adds a span to a time, saturating at "never" on overflow.</summary>
    public static TimeSpan After(TimeSpan time, TimeSpan span) =>
        span > TimeSpan.MaxValue - time ? TimeSpan.MaxValue : time + span;

    /// <summary>The earlier of two times.</summary>
    public static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    /// <summary>The later of two times.</summary>
    public static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
