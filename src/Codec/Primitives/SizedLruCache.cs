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
    private readonly Dictionary<Hash32, LinkedListNode<(Hash32 Block, T Thing)>> _entries = [];
    private readonly LinkedList<(Hash32 Block, T Thing)> _byUse = [];   // the latest first
    private long _bytes;

    /// <summary>Returns the cached value for a block, or null.</summary>
    public T? Find(Hash32 block)
    {
        lock (_lock)
        {
            if (!_entries.TryGetValue(block, out LinkedListNode<(Hash32, T Thing)>? entry)) return null;
            _byUse.Remove(entry);
            _byUse.AddFirst(entry);
            return entry.Value.Thing;
        }
    }

    /// <summary>Caches the value for a block.</summary>
    public void Add(Hash32 block, T value)
    {
        lock (_lock)
        {
            if (_entries.ContainsKey(block)) return;
            _entries[block] = _byUse.AddFirst((block, value));
            _bytes += sizeOf(value) + EntryBytes;
            while (_bytes > bytesMax)
            {
                (Hash32 oldest, T evicted) = _byUse.Last!.Value;
                _byUse.RemoveLast();
                _entries.Remove(oldest);
                _bytes -= sizeOf(evicted) + EntryBytes;
            }
        }
    }
}
