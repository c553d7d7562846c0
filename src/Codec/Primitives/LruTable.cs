using System.Diagnostics.CodeAnalysis;

namespace OpSync.Codec.Primitives;

/// <summary>Bounded dictionary that evicts the least recently used entry. Not thread-safe.</summary>
/// <param name="capacity">Maximum number of entries, at least 1.</param>
public sealed class LruTable<TKey, TValue>(int capacity)
    where TKey : notnull
{
    private readonly Dictionary<TKey, LinkedListNode<(TKey Key, TValue Value)>> _byKey = [];
    private readonly LinkedList<(TKey Key, TValue Value)> _byUse = new();   // the oldest first

    /// <summary>Number of entries.</summary>
    public int Count => _byKey.Count;

    /// <summary>All values, the one used longest ago first.</summary>
    public IEnumerable<TValue> Values => _byUse.Select(static entry => entry.Value);

    /// <summary>Returns whether a key is present, which does not count as a use.</summary>
    public bool ContainsKey(TKey key) => _byKey.ContainsKey(key);

    /// <summary>Finds a value, which counts as a use.</summary>
    public bool TryGet(TKey key, [MaybeNullWhen(false)] out TValue value)
    {
        bool isFound = _byKey.TryGetValue(key, out LinkedListNode<(TKey Key, TValue Value)>? node);
        value = isFound ? node!.Value.Value : default;
        if (isFound && node!.Next is not null)
        {
            _byUse.Remove(node);
            _byUse.AddLast(node);
        }

        return isFound;
    }

    /// <summary>Sets a value.</summary>
    /// <returns>The replaced value of this key or the evicted value; default if there was neither.</returns>
    public TValue? Set(TKey key, TValue value)
    {
        TValue? evicted = Remove(key);
        if (_byKey.Count == capacity) evicted = RemoveOldest();
        _byKey.Add(key, _byUse.AddLast((key, value)));
        return evicted;
    }

    /// <summary>Removes and returns the least recently used value. The table must not be empty.</summary>
    public TValue RemoveOldest() => Remove(_byUse.First!.Value.Key)!;

    /// <summary>Removes a value and returns it; default where there is none.</summary>
    public TValue? Remove(TKey key)
    {
        if (!_byKey.Remove(key, out LinkedListNode<(TKey Key, TValue Value)>? node)) return default;
        _byUse.Remove(node);
        return node.Value.Value;
    }
}
