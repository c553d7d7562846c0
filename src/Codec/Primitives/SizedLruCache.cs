namespace OpSync.Codec.Primitives;

/// <summary>LRU cache of per-block values, bounded by total size.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="bytesMax">Maximum total size in bytes.</param>
/// <param name="sizeOf">Returns the size of one value.</param>
public class SizedLruCache<T>(long bytesMax, Func<T, int> sizeOf)
    where T : class
{
    /// <summary>Per-entry overhead in bytes.</summary>
    private const int EntryBytes = 200;

    private readonly Lock _lock = new();
    private readonly LruTable<Hash32, T> _entries = new(int.MaxValue);
    private long _bytes;

    /// <summary>Returns the cached value for a block, or null.</summary>
    public T? Find(Hash32 block)
    {
        lock (_lock)
        {
            return _entries.TryGet(block, out T? value) ? value : null;
        }
    }

    /// <summary>Caches the value for a block.</summary>
    public void Add(Hash32 block, T value)
    {
        lock (_lock)
        {
            if (_entries.ContainsKey(block)) return;
            _entries.Set(block, value);
            _bytes += sizeOf(value) + EntryBytes;
            while (_bytes > bytesMax) _bytes -= sizeOf(_entries.RemoveOldest()) + EntryBytes;
        }
    }
}
