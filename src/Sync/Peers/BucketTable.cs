using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Token buckets by key, with LRU eviction. Not thread-safe.</summary>
/// <typeparam name="TKey">The key type.</typeparam>
/// <param name="rate">Tokens per second for each bucket, positive and finite.</param>
/// <param name="burst">Capacity of each bucket, at least 1.</param>
public sealed class BucketTable<TKey>(double rate, int burst, int max)
    where TKey : notnull
{
    private readonly LruTable<TKey, TokenBucket> _buckets = new(max);

    public int Count => _buckets.Count;

    /// <summary>Returns the key's bucket, creating a full one if necessary.</summary>
    public TokenBucket Get(TKey key, TimeSpan now)
    {
        if (_buckets.TryGet(key, out TokenBucket? known)) return known;
        TokenBucket bucket = new(rate, burst, now);
        _buckets.Set(key, bucket);
        return bucket;
    }
}
