namespace OpSync.Sync.Storing;

/// <summary>Limits how long a completed range keeps its blocks from automatic pruning, so that they can be read.</summary>
/// <remarks>
/// Pruning deletes all blocks below a height, so one hold also keeps every block above it. Overlapping holds would stop pruning
/// forever. They therefore share one limit, which counts from the first pruning pass that they delay:
/// <code>
/// minute       0                          28                        54       58
/// completed    | held for 30 minutes      | held until the limit             | pruning runs
/// new ranges   | start immediately                                  | wait   | start
/// </code>
/// New ranges wait only if they need blocks that are due for pruning. Otherwise they would complete with no time left to read.
/// An open range blocks pruning anyway. After <see cref="LongRunning"/>, it moves the limit to the end of its own full hold.
/// </remarks>
public static class ReadHoldPolicy
{
    /// <summary>Duration of a hold that the limit does not shorten.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromMinutes(30);

    /// <summary>Minimum duration of a hold.</summary>
    public static readonly TimeSpan DurationMin = TimeSpan.FromMinutes(2);

    /// <summary>Maximum total delay of pruning: an hour, less a margin for the interval of 1 minute between passes.</summary>
    public static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(58);

    /// <summary>Time before the limit in which no range starts. The last one then has 2 minutes to complete.</summary>
    public static readonly TimeSpan DrainTime = 2 * DurationMin;

    /// <summary>A range that has been open for this long gets a full hold, unless it began after the limit.</summary>
    /// <remarks>
    /// So do the ranges that complete above it meanwhile. Without the exception, consecutive long ranges would stop pruning
    /// forever.
    /// </remarks>
    public static readonly TimeSpan LongRunning = TimeSpan.FromMinutes(15);

    /// <summary>Returns the end of the hold for a range that completes now.</summary>
    /// <param name="limit">When the total delay reaches <see cref="DelayMax"/>; null while pruning is not delayed.</param>
    public static DateTimeOffset FindDeadline(DateTimeOffset now, DateTimeOffset? limit)
    {
        TimeSpan left = limit - now ?? Duration;
        return now + TimeSpan.FromTicks(Math.Clamp(left.Ticks, DurationMin.Ticks, Duration.Ticks));
    }
}
