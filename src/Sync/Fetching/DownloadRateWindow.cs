namespace OpSync.Sync.Fetching;

/// <summary>Derives rates from running totals over a sliding window, so that they reach zero soon after the last block.</summary>
public sealed class DownloadRateWindow
{
    private static readonly TimeSpan Length = TimeSpan.FromSeconds(RateMeter.RecentReadings);

    private readonly Queue<(TimeSpan At, long Blocks, long Bytes)> _samples = new();

    /// <summary>Adds a sample of the totals.</summary>
    /// <returns>The rates per second; null for the first sample.</returns>
    public (double Blocks, double Bytes)? Add(TimeSpan now, long blocks, long bytes)
    {
        while (_samples.Count > 1 && now - _samples.Peek().At > Length) _samples.Dequeue();
        _samples.Enqueue((now, blocks, bytes));
        (TimeSpan at, long blocksBefore, long bytesBefore) = _samples.Peek();
        double seconds = (now - at).TotalSeconds;
        return seconds > 0 ? ((blocks - blocksBefore) / seconds, (bytes - bytesBefore) / seconds) : null;
    }
}
