namespace OpSync.Sync.Fetching;

/// <summary>Limits for the requests that one sync sends to its peers.</summary>
public record RequestOptions
{
    /// <summary>Maximum number of heights between the cursor and the last requested height, 64 to 65,536.</summary>
    public int WindowBlocksMax { get; init; } = 4_096;

    /// <summary>Bytes quarantined or expected, 1 MiB or more. The window never exceeds what quarantine may hold.</summary>
    public long WindowBytesMax { get; init; } = 64L << 20;

    /// <summary>Peers considered at a time, 1 to 1,024.</summary>
    public int PeersMax { get; init; } = 256;

    /// <summary>Maximum number of requests per batch to a peer, 1 to 64.</summary>
    public const int BatchItemsMax = 64;

    /// <summary>
    /// An accepted request with no outcome after this time is retried elsewhere. A slow peer would have timed out earlier, so a
    /// message must have been lost.
    /// </summary>
    public TimeSpan ReplyLost { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Initial retry delay for a height that no usable peer served. It doubles up to 8 times this value.</summary>
    public TimeSpan NobodyHasRetry { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Size assumed for a block before sizes are known.</summary>
    public int SizeExpectedFirst { get; init; } = 32 << 10;

    /// <summary>
    /// Hedged requests as a fraction of first requests, 0 to 0.5. With 0, hedging is disabled, and a height goes to another peer
    /// only after a failure.
    /// </summary>
    public double HedgeShareMax { get; init; } = 0.05;

    /// <summary>Minimum hedge delay, however fast the peers are.</summary>
    public static readonly TimeSpan HedgeAfterMin = TimeSpan.FromMilliseconds(50);

    /// <summary>Maximum hedge delay, however slow the peers are. It also applies until there are enough samples.</summary>
    public TimeSpan HedgeAfterMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Checks every limit against its documented bounds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value is out of bounds. The exception identifies the option.</exception>
    public virtual void Validate()
    {
        Within(WindowBlocksMax, 64, 65_536, nameof(WindowBlocksMax));
        Within(WindowBytesMax, 1 << 20, long.MaxValue / 4, nameof(WindowBytesMax));
        Within(PeersMax, 1, 1_024, nameof(PeersMax));
        Within(ReplyLost.Ticks, 1, TimeSpan.TicksPerDay, nameof(ReplyLost));
        Within(NobodyHasRetry.Ticks, 1, TimeSpan.TicksPerDay, nameof(NobodyHasRetry));
        Within(SizeExpectedFirst, 1, 10 << 20, nameof(SizeExpectedFirst));
        if (HedgeShareMax is not (>= 0 and <= 0.5)) throw new ArgumentOutOfRangeException(nameof(HedgeShareMax));
        Within(HedgeAfterMax.Ticks, HedgeAfterMin.Ticks, TimeSpan.TicksPerDay, nameof(HedgeAfterMax));
    }

    /// <summary>Throws unless a value is within its bounds, both inclusive.</summary>
    private protected static void Within(long value, long min, long max, string name)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, min, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, max, name);
    }
}
