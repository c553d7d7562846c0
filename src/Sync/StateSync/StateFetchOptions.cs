namespace OpSync.Sync.StateSync;

/// <summary>Limits of one fetch of a state.</summary>
public sealed record StateFetchOptions
{
    /// <summary>Sources that are asked.</summary>
    public const int SourcesMax = 64;

    /// <summary>A request without any outcome is asked elsewhere this long after its time limit: a lost message, for whoever
    /// carries it out keeps that limit.</summary>
    public static readonly TimeSpan LostReplyTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Every request is late after this time, however slow sources answer otherwise. A tree is fetched level by level,
    /// so a late answer holds up much.</summary>
    public static readonly TimeSpan HedgeDelayMax = TimeSpan.FromMilliseconds(300);

    /// <summary>Rest of a source that timed out or failed.</summary>
    public static readonly TimeSpan FailureCooldown = TimeSpan.FromSeconds(5);

    /// <summary>Rest of a source that sent malformed bytes, or of another hash.</summary>
    public static readonly TimeSpan MisbehaviorCooldown = TimeSpan.FromMinutes(10);

    /// <summary>What no source gave is asked for again after this time, doubling to eight times.</summary>
    public static readonly TimeSpan UnavailableRetryDelay = TimeSpan.FromSeconds(2);

    /// <summary>A source is asked for as much as it gives within this time.</summary>
    public static readonly TimeSpan RequestTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Longest time that a source has for an answer.</summary>
    public static readonly TimeSpan TimeLimitMax = TimeSpan.FromSeconds(20);

    /// <summary>Shortest time that a source has for an answer. It has four times as long as its answers usually take.</summary>
    public TimeSpan TimeLimitMin { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Memory for what is not stored yet. With the default about 12,000 nodes may be asked for at a time.</summary>
    public long BytesMax { get; init; } = 64L << 20;

    /// <summary>Nodes and codes in one request. 384 is what geth asked for.</summary>
    public int ItemsMax { get; init; } = 384;

    /// <summary>Times that every source must say it lacks an item before the fetch ends.</summary>
    public int LackingRoundsMax { get; init; } = 2;

    /// <summary>Bytes stored in one commit.</summary>
    public long StoreBytesMax { get; init; } = 4L << 20;
}
