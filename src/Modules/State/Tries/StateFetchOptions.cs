namespace OpSync.Modules.State.Tries;

/// <summary>Limits for one state fetch.</summary>
internal sealed record StateFetchOptions
{
    /// <summary>Maximum number of data sources.</summary>
    public const int SourcesMax = 64;

    /// <summary>
    /// A request with no outcome this long after its time limit is retried elsewhere. The transport enforces that limit, so a
    /// message must have been lost.
    /// </summary>
    public static readonly TimeSpan LostReplyTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum hedge delay, however slow the sources are. A trie is fetched level by level, so one late response delays much
    /// other work.
    /// </summary>
    public static readonly TimeSpan HedgeDelayMax = TimeSpan.FromMilliseconds(300);

    /// <summary>Cooldown for a data source that timed out or failed.</summary>
    public static readonly TimeSpan FailureCooldown = TimeSpan.FromSeconds(5);

    /// <summary>Cooldown for a data source that sent malformed data or data with the wrong hash.</summary>
    public static readonly TimeSpan MisbehaviorCooldown = TimeSpan.FromMinutes(10);

    /// <summary>Initial retry delay for an item that no source served. It doubles up to 8 times this value.</summary>
    public static readonly TimeSpan UnavailableRetryDelay = TimeSpan.FromSeconds(2);

    /// <summary>Target response time. Requests are sized to what a source can serve in this time.</summary>
    public static readonly TimeSpan RequestTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Maximum response timeout.</summary>
    public static readonly TimeSpan TimeLimitMax = TimeSpan.FromSeconds(20);

    /// <summary>Minimum response timeout. The timeout is 4 times the source's typical response time.</summary>
    public TimeSpan TimeLimitMin { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Memory budget for data that is not stored yet. The default allows about 12,000 nodes in flight.</summary>
    public long BytesMax { get; init; } = 64L << 20;

    /// <summary>Maximum number of nodes and code items per request. 384 is the value that geth used.</summary>
    public int ItemsMax { get; init; } = 384;

    /// <summary>Number of rounds in which every source must report an item as missing before the fetch ends.</summary>
    public int LackingRoundsMax { get; init; } = 2;

    /// <summary>Bytes stored in one commit.</summary>
    public long StoreBytesMax { get; init; } = 4L << 20;
}
