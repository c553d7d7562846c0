namespace OpSync.Sync.Fetching;

/// <summary>Derives rates from running totals over a sliding window, so that they reach zero soon after the last block.</summary>
public sealed class DownloadRateWindow
{
    private static readonly TimeSpan Length = TimeSpan.FromSeconds(RateMeter.RecentReadings);

    private readonly Queue<(TimeSpan At, long Blocks, long Bytes, bool HasRequests)> _samples = new();

    /// <summary>Adds a sample of the totals.</summary>
    /// <param name="hasRequests">True if block requests are in flight.</param>
    /// <returns>
    /// The rates per second. Null for the first sample, and while a download that began within the window awaits its first block.
    /// </returns>
    public (double Blocks, double Bytes)? Add(TimeSpan now, long blocks, long bytes, bool hasRequests)
    {
        while (_samples.Count > 1 && now - _samples.Peek().At > Length) _samples.Dequeue();
        _samples.Enqueue((now, blocks, bytes, hasRequests));
        (TimeSpan at, long blocksBefore, long bytesBefore, bool hadRequests) = _samples.Peek();
        if (hasRequests && !hadRequests && blocks == blocksBefore) return null;
        double seconds = (now - at).TotalSeconds;
        return seconds > 0 ? ((blocks - blocksBefore) / seconds, (bytes - bytesBefore) / seconds) : null;
    }
}
