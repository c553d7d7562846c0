using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.StateTrie;

/// <summary>Builds a trie from hashed keys in ascending order, and emits each node as soon as it is final.</summary>
/// <remarks>
/// Only the branches above the last key are open, so memory use does not depend on the number of keys:
/// <code>
///     depth 0   [3 ..... ]            the next key closes every branch that it does not pass through,
///     depth 1      [a .. ]            the deepest first
///     depth 4         [7 ]
///     leaf              5c21...       the last key, pending until its branch point is known
/// </code>
/// Not thread-safe. Can be reused after <see cref="Finish"/>.
/// </remarks>
public sealed class StateTrieBuilder(TrieNodeSink sink)
{
    /// <summary>Maximum value size in bytes; larger than any account.</summary>
    public const int ValueSizeMax = 256;

    private const int NoBranch = -1;

    private readonly List<OpenBranch> _branches = [];
    private readonly byte[] _value = new byte[ValueSizeMax];
    private readonly byte[] _node = new byte[TrieNodeView.SizeMax];
    private readonly byte[] _reference = new byte[TrieChild.HashItemSize];
    private int _open;
    private int _referenceSize;
    private Hash32 _key;
    private int _valueSize;

    /// <summary>Number of keys added to the current trie.</summary>
    public long Count { get; private set; }

    /// <summary>Adds the next key.</summary>
    /// <param name="key">Greater than the previous key.</param>
    /// <param name="value">Not empty, because a trie does not store empty values.</param>
    /// <exception cref="ArgumentException">The key is out of order, or the value is empty or too long.</exception>
    public void Add(in Hash32 key, ReadOnlySpan<byte> value)
    {
        if (value.Length is 0 or > ValueSizeMax)
            throw new ArgumentException($"A value has 1 to {ValueSizeMax} bytes.", nameof(value));
        if (Count > 0)
        {
            if (key.CompareTo(_key) <= 0)
                throw new ArgumentException($"The key {key} follows {_key}: keys must ascend.", nameof(key));
            Close(Nibbles.CommonPrefix(_key.Bytes, key.Bytes));
        }

        _key = key;
        value.CopyTo(_value);
        _valueSize = value.Length;
        Count++;
    }

    /// <summary>Closes the trie.</summary>
    /// <returns>Its root.</returns>
    public Hash32 Finish()
    {
        if (Count == 0) return StateAccount.EmptyRoot;
        Close(NoBranch);
        Count = 0;

        // The root is always hashed. Larger nodes have already been hashed and emitted.
        ReadOnlySpan<byte> root = _reference.AsSpan(0, _referenceSize);
        if (root.Length == TrieChild.HashItemSize) return new Hash32(root[1..]);
        Hash32 hash = Keccak256.Hash(root);
        sink(in hash, root);
        return hash;
    }

    private int DeepestBranch => _open == 0 ? NoBranch : _branches[_open - 1].Depth;

    /// <summary>Puts the last key into its branch, and closes the branches below the one where the next key leaves.</summary>
    /// <param name="shared">Nibbles that both keys share: the depth of that branch.</param>
    private void Close(int shared)
    {
        int parent = Math.Max(shared, DeepestBranch);
        WriteShort(parent + 1, Nibbles.KeyCount, TrieNodeView.LeafFlag, _value.AsSpan(0, _valueSize), isItem: false);
        Attach(parent);
        while (DeepestBranch > shared)
        {
            OpenBranch closed = _branches[--_open];
            Complete(closed.Write(_node));
            parent = Math.Max(shared, DeepestBranch);
            if (closed.Depth > parent + 1)
                WriteShort(parent + 1, closed.Depth, 0, _reference.AsSpan(0, _referenceSize), isItem: true);
            Attach(parent);
        }
    }

    /// <summary>Attaches the last finished node to a branch, opening the branch if necessary.</summary>
    private void Attach(int depth)
    {
        if (depth == NoBranch) return;
        if (DeepestBranch < depth)
        {
            if (_open == _branches.Count) _branches.Add(new OpenBranch());
            _branches[_open++].Begin(depth);
        }

        _branches[_open - 1].Add(Nibbles.At(_key.Bytes, depth), _reference.AsSpan(0, _referenceSize));
    }

    /// <summary>Writes a leaf or an extension over the nibbles from a start up to an end.</summary>
    private void WriteShort(int start, int end, byte flags, ReadOnlySpan<byte> content, bool isItem)
    {
        Span<byte> path = stackalloc byte[1 + Hash32.Size];
        int size = 0;
        bool isOdd = ((end - start) & 1) != 0;
        path[size++] = isOdd ? (byte)(flags | TrieNodeView.OddFlag | Nibbles.At(_key.Bytes, start++)) : flags;
        for (; start < end; start += 2)
            path[size++] = (byte)((Nibbles.At(_key.Bytes, start) << 4) | Nibbles.At(_key.Bytes, start + 1));
        path = path[..size];

        RlpWriter writer = new(_node);
        writer.WriteListHeader(RlpWriter.StringSize(path) + (isItem ? content.Length : RlpWriter.StringSize(content)));
        writer.WriteString(path);
        if (isItem) writer.WriteRaw(content);
        else writer.WriteString(content);
        Complete(writer.Written);
    }

    /// <summary>Emits a completed node, unless it is small enough to be embedded in its parent.</summary>
    private void Complete(int size)
    {
        ReadOnlySpan<byte> node = _node.AsSpan(0, size);
        if (size < TrieNodeView.HashedFrom)
        {
            node.CopyTo(_reference);
            _referenceSize = size;
            return;
        }

        Hash32 hash = Keccak256.Hash(node);
        sink(in hash, node);
        _reference[0] = TrieNodeView.EmptyItem + Hash32.Size;
        hash.CopyTo(_reference.AsSpan(1));
        _referenceSize = TrieChild.HashItemSize;
    }

    /// <summary>A branch whose children arrive from left to right.</summary>
    private sealed class OpenBranch
    {
        private readonly byte[] _items = new byte[TrieNodeView.SizeMax];
        private int _size;
        private int _next;

        public int Depth { get; private set; }

        public void Begin(int depth)
        {
            Depth = depth;
            _size = 0;
            _next = 0;
        }

        public void Add(int nibble, ReadOnlySpan<byte> reference)
        {
            SkipTo(nibble);
            reference.CopyTo(_items.AsSpan(_size));
            _size += reference.Length;
            _next++;
        }

        public int Write(Span<byte> target)
        {
            SkipTo(TrieNodeView.Radix + 1);   // the last item is the value, which only shorter keys could have
            RlpWriter writer = new(target);
            writer.WriteListHeader(_size);
            writer.WriteRaw(_items.AsSpan(0, _size));
            return writer.Written;
        }

        private void SkipTo(int nibble)
        {
            for (; _next < nibble; _next++) _items[_size++] = TrieNodeView.EmptyItem;
        }
    }
}
