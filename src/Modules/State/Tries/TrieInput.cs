using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// Builds tries one after another. Keys may arrive in any order while they fit in memory. Beyond that, all keys must have arrived
/// in ascending order, and their number is unlimited.
/// </summary>
internal sealed class TrieInput
{
    private readonly TrieEntries _entries;
    private readonly StateTrieBuilder _trie;
    private readonly Queue<TrieItem> _built = new();
    private Hash32 _last;
    private bool _isStreaming;

    /// <param name="bytesMax">Memory for keys that wait to be sorted.</param>
    public TrieInput(long bytesMax)
    {
        _entries = new TrieEntries(bytesMax);
        _trie = new StateTrieBuilder(OnNode);
    }

    /// <summary>Number of keys in the current trie.</summary>
    public long Count { get; private set; }

    /// <summary>The first key that is not greater than the one before; null if they ascend.</summary>
    public Hash32? FirstUnorderedKey { get; private set; }

    /// <summary>A duplicate key, or null if none has been found.</summary>
    public Hash32? DuplicateKey { get; private set; }

    /// <summary>True if the keys were unordered and too many to sort. The build cannot continue in that case.</summary>
    public bool IsFull { get; private set; }

    /// <summary>Adds the next key.</summary>
    /// <returns>Completed nodes. Enumerate all of them before the next call.</returns>
    public IEnumerable<TrieItem> Add(in Hash32 key, ReadOnlyMemory<byte> value)
    {
        if (Count++ > 0 && key.CompareTo(_last) <= 0) FirstUnorderedKey ??= key;
        _last = key;
        if (!_isStreaming && _entries.TryAdd(key, value.Span)) return [];
        IsFull |= FirstUnorderedKey is not null;
        if (IsFull) return [];
        if (!_isStreaming) return Begin(key, value);
        _trie.Add(key, value.Span);
        return _built.Count == 0 ? [] : Take();
    }

    /// <summary>Closes the trie, and begins the next one.</summary>
    /// <param name="done">Receives the root, once all nodes are taken.</param>
    public IEnumerable<TrieItem> Finish(Action<Hash32> done)
    {
        foreach (TrieItem node in BuildEntries()) yield return node;
        if (DuplicateKey is not null) yield break;
        Hash32 root = _trie.Finish();
        foreach (TrieItem node in Take()) yield return node;
        Count = 0;
        FirstUnorderedKey = null;
        _isStreaming = false;
        done(root);
    }

    private void OnNode(in Hash32 hash, ReadOnlySpan<byte> node) => _built.Enqueue(new TrieItem(hash, node.ToArray()));

    private IEnumerable<TrieItem> Take()
    {
        while (_built.TryDequeue(out TrieItem node)) yield return node;
    }

    /// <summary>Switches to streaming because the sort buffer is full: further keys go directly into the trie.</summary>
    private IEnumerable<TrieItem> Begin(Hash32 key, ReadOnlyMemory<byte> value)
    {
        _isStreaming = true;
        foreach (TrieItem node in BuildEntries()) yield return node;
        _trie.Add(key, value.Span);
        foreach (TrieItem node in Take()) yield return node;
    }

    private IEnumerable<TrieItem> BuildEntries()
    {
        DuplicateKey = _entries.Sort();
        for (int i = 0; i < _entries.Count && DuplicateKey is null; i++)
        {
            _trie.Add(_entries.KeyAt(i), _entries.ValueAt(i));
            foreach (TrieItem node in Take()) yield return node;
        }

        _entries.Clear();
    }
}
