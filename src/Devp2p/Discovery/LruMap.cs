using System.Diagnostics.CodeAnalysis;

namespace OpSync.Devp2p.Discovery;

/// <summary>Bounded dictionary that evicts the least recently used entry. Not thread-safe.</summary>
internal sealed class LruMap<TKey, TValue>(int capacity)
    where TKey : notnull
{
    private readonly Dictionary<TKey, LinkedListNode<(TKey Key, TValue Value)>> _byKey = [];
    private readonly LinkedList<(TKey Key, TValue Value)> _byUse = new();   // the oldest first

    public int Count => _byKey.Count;

    /// <summary>All values, the one used longest ago first.</summary>
    public IEnumerable<TValue> Values => _byUse.Select(static entry => entry.Value);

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
        if (_byKey.Count == capacity) evicted = Remove(_byUse.First!.Value.Key);
        _byKey.Add(key, _byUse.AddLast((key, value)));
        return evicted;
    }

    /// <summary>Removes a value and returns it; default where there is none.</summary>
    public TValue? Remove(TKey key)
    {
        if (!_byKey.Remove(key, out LinkedListNode<(TKey Key, TValue Value)>? node)) return default;
        _byUse.Remove(node);
        return node.Value.Value;
    }
}
