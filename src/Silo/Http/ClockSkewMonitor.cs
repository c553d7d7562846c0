using System.Collections.Concurrent;

namespace OpSync.Silo.Http;

/// <summary>Detects clock skew by comparing the local clock with HTTP Date headers and the database clock.</summary>
/// <remarks>Thread-safe.</remarks>
public sealed class ClockSkewMonitor(TimeProvider time)
{
    /// <summary>
    /// Maximum tolerated skew. Blocks further in the future are rejected. Date headers have 1 s resolution, and responses add
    /// latency.
    /// </summary>
    public static readonly TimeSpan SkewMax = TimeSpan.FromSeconds(5);

    /// <summary>Older samples are ignored, because either clock may have been adjusted since.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, (TimeSpan Ahead, long At)> _others = new();

    /// <summary>
    /// Median number of seconds by which remote clocks are ahead; null if that is within tolerance or there are no samples.
    /// </summary>
    public long? Ahead
    {
        get
        {
            TimeSpan[] now = [.. _others.Values.Where(o => time.GetElapsedTime(o.At) < AgeMax).Select(static o => o.Ahead)];
            return Median(now) is { } median && median.Duration() > SkewMax ? (long)median.TotalSeconds : null;
        }
    }

    /// <summary>Returns the median offset. If most clocks differ in the same direction, the local clock is wrong.</summary>
    public static TimeSpan? Median(IReadOnlyCollection<TimeSpan> ahead) =>
        ahead.Count == 0 ? null : ahead.Order().ElementAt((ahead.Count - 1) / 2);

    /// <summary>Records a remote clock reading.</summary>
    public void Record(string source, DateTimeOffset remoteTime) =>
        _others[source] = (remoteTime - time.GetUtcNow(), time.GetTimestamp());
}
