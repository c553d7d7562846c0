using System.Collections.Concurrent;

namespace OpSync.Silo.Monitoring;

/// <summary>Compares this machine's clock with those of others: each HTTP answer has a date, and a database has a
/// clock.</summary>
/// <remarks>Thread-safe.</remarks>
public sealed class ClockSkewMonitor(TimeProvider time)
{
    /// <summary>Blocks from further ahead are refused. Dates have whole seconds, and answers take a while.</summary>
    public static readonly TimeSpan SkewMax = TimeSpan.FromSeconds(5);

    /// <summary>Who has not answered for so long does not count: either clock may have been set since.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<string, (TimeSpan Ahead, long At)> _others = new();

    /// <summary>How far most others are ahead of this machine, in seconds; null if it is right, or nobody tells.</summary>
    public long? Ahead
    {
        get
        {
            TimeSpan[] now = [.. _others.Values.Where(o => time.GetElapsedTime(o.At) < AgeMax).Select(static o => o.Ahead)];
            return Median(now) is { } median && median.Duration() > SkewMax ? (long)median.TotalSeconds : null;
        }
    }

    /// <summary>If most clocks differ from ours in the same way, ours is wrong: the one in the middle tells.</summary>
    public static TimeSpan? Median(IReadOnlyCollection<TimeSpan> ahead) =>
        ahead.Count == 0 ? null : ahead.Order().ElementAt((ahead.Count - 1) / 2);

    /// <summary>Somebody told the time.</summary>
    public void Record(string source, DateTimeOffset remoteTime) => _others[source] = (remoteTime - time.GetUtcNow(), time.GetTimestamp());
}
