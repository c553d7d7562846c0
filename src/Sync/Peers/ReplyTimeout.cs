namespace OpSync.Sync.Peers;

/// <summary>A peer's response timeout, as a function of the expected size.</summary>
/// <param name="Latency">Time allowed until the first byte.</param>
/// <param name="BytesPerSecond">Minimum expected throughput, above 0.</param>
public readonly record struct ReplyTimeout(TimeSpan Latency, double BytesPerSecond)
{
    /// <summary>The maximum timeout. It matches op-node's 10 s for a complete response (op-node p2p/sync.go).</summary>
    public static readonly TimeSpan Max = TimeSpan.FromSeconds(10);

    /// <summary>The maximum timeout, for callers that have no data about the peer.</summary>
    public static ReplyTimeout Longest => new(Max, 1);

    /// <summary>Returns the timeout for a response.</summary>
    /// <param name="bytes">Expected size, 0 or more.</param>
    public TimeSpan For(int bytes)
    {
        double seconds = Latency.TotalSeconds + (bytes / BytesPerSecond);
        return seconds < Max.TotalSeconds ? TimeSpan.FromSeconds(seconds) : Max;
    }
}
