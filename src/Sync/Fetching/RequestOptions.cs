namespace OpSync.Sync.Fetching;

/// <summary>Limits of what one sync asks its peers for.</summary>
public record RequestOptions
{
    /// <summary>Heights between the cursor and the last height asked for, 64 to 65,536.</summary>
    public int WindowBlocksMax { get; init; } = 4_096;

    /// <summary>Bytes quarantined or expected, 1 MiB or more. The window never exceeds what quarantine may hold.</summary>
    public long WindowBytesMax { get; init; } = 64L << 20;

    /// <summary>Peers considered at a time, 1 to 1,024.</summary>
    public int PeersMax { get; init; } = 256;

    /// <summary>Requests handed to a peer at once, 1 to 64.</summary>
    public const int BatchItemsMax = 64;

    /// <summary>An accepted request without any outcome is asked elsewhere after this time. By then a message was lost: a slow
    /// peer has a shorter deadline.</summary>
    public TimeSpan ReplyLost { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>A height that every usable peer failed to give is asked again after this time, doubling to eight times.</summary>
    public TimeSpan NobodyHasRetry { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Size assumed for a block before sizes are known.</summary>
    public int SizeExpectedFirst { get; init; } = 32 << 10;

    /// <summary>Second copies of slow requests as a share of first requests, 0 to 0.5. With 0 none is sent: a height is asked of
    /// one peer until that peer has failed.</summary>
    public double HedgeShareMax { get; init; } = 0.05;

    /// <summary>No second copy is sent before a request has been open this long, however fast peers answer otherwise.</summary>
    public static readonly TimeSpan HedgeAfterMin = TimeSpan.FromMilliseconds(50);

    /// <summary>A second copy may be sent after this time, however slow peers answer otherwise, and while little is known of
    /// them.</summary>
    public TimeSpan HedgeAfterMax { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Checks every limit against its documented bounds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">A value out of bounds; it names the option.</exception>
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
