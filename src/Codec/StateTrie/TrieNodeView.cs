using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;

namespace OpSync.Codec.StateTrie;

/// <summary>Validating, zero-copy view of a state trie node.</summary>
/// <remarks>
/// Accepts only the canonical encoding (yellow paper, appendices C and D). Keys have 64 nibbles, so a branch has no value, a leaf
/// ends at exactly that depth, and a node's depth limits its path length. Embedded children are validated with their parent.
/// </remarks>
public readonly ref struct TrieNodeView
{
    /// <summary>Children of a branch.</summary>
    public const int Radix = 16;

    /// <summary>Maximum node size in bytes: a branch with 16 hashes.</summary>
    public const int SizeMax = 3 + (Radix * TrieChild.HashItemSize) + 1;

    /// <summary>Smaller nodes are embedded in their parent; nodes of this size or larger are referenced by hash.</summary>
    public const int HashedFrom = Hash32.Size;

    internal const byte OddFlag = 0x10;
    internal const byte LeafFlag = 0x20;
    internal const byte EmptyItem = 0x80;
    private const byte ListBase = 0xc0;

    private readonly ReadOnlySpan<byte> _items;
    private readonly ReadOnlySpan<byte> _path;
    private readonly ReadOnlySpan<byte> _value;
    private readonly Ends _ends;

    private TrieNodeView(ReadOnlySpan<byte> items, scoped in Ends ends)
    {
        Kind = TrieNodeKind.Branch;
        _items = items;
        _ends = ends;
    }

    private TrieNodeView(TrieNodeKind kind, ReadOnlySpan<byte> path, ReadOnlySpan<byte> value)
    {
        Kind = kind;
        _path = path;
        _value = value;
    }

    /// <summary>The node type.</summary>
    public TrieNodeKind Kind { get; }

    /// <summary>Nibbles of the path in an extension or a leaf.</summary>
    public int PathLength
    {
        get
        {
            if (_path.IsEmpty) return 0;
            return (2 * (_path.Length - 1)) + (IsOdd(_path) ? 1 : 0);
        }
    }

    /// <summary>The value of a leaf.</summary>
    public ReadOnlySpan<byte> Value => Kind == TrieNodeKind.Leaf ? _value : default;

    /// <summary>The only child of an extension.</summary>
    public TrieChild Child => new(Kind == TrieNodeKind.Extension ? _value : default);

    /// <summary>A child of a branch.</summary>
    /// <param name="nibble">0 to 15.</param>
    public TrieChild ChildAt(int nibble) => new(_items[(nibble == 0 ? 0 : _ends[nibble - 1])..(_ends[nibble])]);

    /// <summary>A nibble of the path.</summary>
    public int PathAt(int position) => Nibbles.At(_path, position + (IsOdd(_path) ? 1 : 2));

    /// <summary>Returns true if the key matches this node's path at the given depth.</summary>
    public bool IsOnPath(ReadOnlySpan<byte> key, int depth)
    {
        for (int i = 0, length = PathLength; i < length; i++)
        {
            if (PathAt(i) != Nibbles.At(key, depth + i)) return false;
        }

        return true;
    }

    /// <summary>Reads a node.</summary>
    /// <param name="node">All its bytes and no more.</param>
    /// <param name="depth">Nibbles above it, 0 for a root.</param>
    /// <returns>False for bytes that are no node of a state trie at this depth.</returns>
    public static bool TryRead(ReadOnlySpan<byte> node, int depth, out TrieNodeView view)
    {
        view = default;
        RlpReader outer = new(node);
        if (node.Length > SizeMax || depth is < 0 or > Nibbles.KeyCount) return false;
        if (!outer.TryReadList(out RlpReader items) || !outer.IsEnd) return false;

        // Both forms of two items begin with a path, which is short. A branch has seventeen items.
        RlpReader two = items;
        bool isShort = two.TryReadString(out ReadOnlySpan<byte> path, 1 + Hash32.Size) && IsPath(path);
        return (isShort && TryReadShort(two, path, depth, out view))
            || TryReadBranch(items, depth, out view);
    }

    private static bool TryReadShort(RlpReader rest, ReadOnlySpan<byte> path, int depth, out TrieNodeView view)
    {
        view = default;
        bool isLeaf = (path[0] & LeafFlag) != 0;
        ReadOnlySpan<byte> value;
        if (isLeaf)
        {
            if (!rest.TryReadString(out value) || value.IsEmpty || !rest.IsEnd) return false;
        }
        else
        {
            value = rest.Rest;
        }

        TrieNodeView read = new(isLeaf ? TrieNodeKind.Leaf : TrieNodeKind.Extension, path, value);
        int end = depth + read.PathLength;
        if (isLeaf ? end != Nibbles.KeyCount : end >= Nibbles.KeyCount || end == depth) return false;
        if (!isLeaf)
        {
            // An extension must lead to a branch. For a hashed child, this can be seen only when the child is read.
            if (!TrySkipChild(ref rest, end, out bool isHash, out TrieNodeKind kind) || !rest.IsEnd) return false;
            if (!isHash && kind != TrieNodeKind.Branch) return false;
        }

        view = read;
        return true;
    }

    private static bool TryReadBranch(RlpReader items, int depth, out TrieNodeView view)
    {
        view = default;
        if (depth >= Nibbles.KeyCount) return false;
        ReadOnlySpan<byte> all = items.Rest;
        Ends ends = default;
        int children = 0;
        for (int i = 0; i < Radix; i++)
        {
            if (!TrySkipChild(ref items, depth + 1, out bool isHash, out TrieNodeKind kind)) return false;
            if (isHash || kind != default) children++;
            ends[i] = (ushort)(all.Length - items.Rest.Length);
        }

        if (children < 2 || items.Rest is not [EmptyItem]) return false;
        view = new TrieNodeView(all, in ends);
        return true;
    }

    /// <summary>Reads one reference to a child: nothing, a hash, or a whole node of less than 32 bytes.</summary>
    private static bool TrySkipChild(ref RlpReader items, int depth, out bool isHash, out TrieNodeKind embedded)
    {
        isHash = false;
        embedded = default;
        ReadOnlySpan<byte> before = items.Rest;
        if (before.IsEmpty) return false;
        if (before[0] < ListBase)
        {
            if (!items.TryReadString(out ReadOnlySpan<byte> hash, Hash32.Size)) return false;
            isHash = hash.Length == Hash32.Size;
            return isHash || hash.IsEmpty;
        }

        if (!items.TryReadList(out _)) return false;
        ReadOnlySpan<byte> node = before[..(before.Length - items.Rest.Length)];

        // Each nesting level consumes bytes, so the 31-byte limit bounds the recursion.
        if (node.Length >= HashedFrom || !TryRead(node, depth, out TrieNodeView child)) return false;
        embedded = child.Kind;
        return true;
    }

    /// <summary>True for a path in its only form: two flags, a first nibble if their number is odd, and else a zero.</summary>
    private static bool IsPath(ReadOnlySpan<byte> path) =>
        !path.IsEmpty && path[0] < LeafFlag + OddFlag + 0x10 && (IsOdd(path) || (path[0] & 0xf) == 0);

    private static bool IsOdd(ReadOnlySpan<byte> path) => (path[0] & OddFlag) != 0;

    /// <summary>Where each child of a branch ends.</summary>
    [InlineArray(Radix)]
    [SuppressMessage("Performance", "CA1823", Justification = "The field of an inline array is its first element.")]
    private struct Ends
    {
        private ushort _first;
    }
}
