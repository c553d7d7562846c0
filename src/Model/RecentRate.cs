namespace OpSync.Model;

/// <summary>Measures a rate over a sliding window of whole seconds.</summary>
public sealed class RecentRate
{
    /// <summary>Several times a block time and the interval of a chain's polls, so that the rate does not jump.</summary>
    private const int WindowSeconds = 10;

    private readonly (long Second, ulong Count)[] _buckets = new (long, ulong)[WindowSeconds + 1];

    /// <summary>Counts events at a time of a monotonic clock.</summary>
    public void Add(ulong count, TimeSpan now)
    {
        long second = (long)now.TotalSeconds;
        ref (long Second, ulong Count) bucket = ref _buckets[second % _buckets.Length];
        bucket = (second, bucket.Second == second ? bucket.Count + count : count);
    }

    /// <summary>Returns the count per second, without the current second, which is incomplete.</summary>
    public double Measure(TimeSpan now) =>
        _buckets.Where(b => (long)now.TotalSeconds - b.Second is > 0 and <= WindowSeconds).Sum(static b => (double)b.Count)
            / WindowSeconds;
}
