namespace OpSync.Codec.Primitives;

/// <summary>Things of blocks that were asked for lately, for the next caller.</summary>
/// <remarks>Thread-safe. Whoever was not asked for the longest is forgotten first.</remarks>
/// <param name="bytesMax">Bytes of all that are kept.</param>
/// <param name="sizeOf">Bytes of one.</param>
public class SizedLruCache<T>(long bytesMax, Func<T, int> sizeOf)
    where T : class
{
    /// <summary>What an entry takes besides its bytes.</summary>
    private const int EntryBytes = 200;

    private readonly Lock _lock = new();
    private readonly Dictionary<Hash32, LinkedListNode<(Hash32 Block, T Thing)>> _entries = [];
    private readonly LinkedList<(Hash32 Block, T Thing)> _byUse = [];   // the latest first
    private long _bytes;

    /// <summary>The thing of a block, or null.</summary>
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

    /// <summary>Keeps the thing of a block.</summary>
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
