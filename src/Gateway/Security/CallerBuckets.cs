namespace OpSync.Gateway.Security;

/// <summary>A token bucket for each caller, which holds 2 seconds of its rate. Thread-safe.</summary>
/// <remarks>
/// A bucket is refilled when it is used. The partitioned limiter of .NET would wake an idle process 10 times per second for that.
/// </remarks>
internal sealed class CallerBuckets(TimeProvider time)
{
    private const int BurstSeconds = 2;

    /// <summary>Number of buckets from which a new caller removes the full ones, such as those of deleted tokens.</summary>
    private const int SweepCount = 2 * Caller.BucketsMax;

    private readonly Lock _lock = new();
    private readonly Dictionary<Caller, Bucket> _buckets = [];

    /// <summary>Takes one token if there is one.</summary>
    /// <param name="rate">Tokens per second. A changed rate starts a full bucket.</param>
    public bool TryTake(Caller caller, int rate)
    {
        lock (_lock)
        {
            long now = time.GetTimestamp();
            if (!_buckets.TryGetValue(caller, out Bucket bucket) && _buckets.Count >= SweepCount) RemoveFull(now);
            double tokens = BurstSeconds * rate;
            if (bucket.Rate == rate)
            {
                tokens = Math.Min(tokens, bucket.Tokens + (time.GetElapsedTime(bucket.TakenAt, now).TotalSeconds * rate));
            }

            if (tokens < 1) return false;
            _buckets[caller] = new Bucket(rate, tokens - 1, now);
            return true;
        }
    }

    private void RemoveFull(long now)
    {
        foreach ((Caller caller, Bucket bucket) in _buckets)
        {
            if (time.GetElapsedTime(bucket.TakenAt, now).TotalSeconds >= BurstSeconds) _buckets.Remove(caller);
        }
    }

    /// <param name="Tokens">The tokens that were left at <paramref name="TakenAt"/>.</param>
    private readonly record struct Bucket(int Rate, double Tokens, long TakenAt);
}
