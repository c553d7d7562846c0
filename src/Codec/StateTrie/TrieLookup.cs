using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Traverses a trie from its root to one key. The caller supplies each node.</summary>
/// <remarks>The visited nodes form the key's proof. For an absent key, the last node shows that its path ends there.</remarks>
/// <param name="root">Root of the trie.</param>
public sealed class TrieLookup(Hash32 root, Hash32 key)
{
    private readonly List<ReadOnlyMemory<byte>> _nodes = [];
    private int _depth;

    /// <summary>Hash of the node needed next; null once the lookup is complete.</summary>
    public Hash32? Next { get; private set; } = root == StateAccount.EmptyRoot ? null : root;

    /// <summary>The nodes from the root on.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Nodes => _nodes;

    /// <summary>The value once the lookup is complete; null if the key is absent.</summary>
    public ReadOnlyMemory<byte>? Value { get; private set; }

    /// <summary>Advances through the needed node.</summary>
    /// <param name="node">Bytes with the hash <see cref="Next"/>.</param>
    /// <returns>False if the bytes are not a valid trie node.</returns>
    /// <exception cref="InvalidOperationException">The lookup is already complete.</exception>
    public bool TryAdvance(ReadOnlyMemory<byte> node)
    {
        if (Next is null) throw new InvalidOperationException("The lookup has already finished.");
        if (!TrieNodeView.TryRead(node.Span, _depth, out TrieNodeView view)) return false;
        _nodes.Add(node);
        Follow(view);
        return true;
    }

    /// <summary>Runs a lookup, fetching nodes by hash.</summary>
    /// <param name="root">Root of the trie.</param>
    /// <param name="find">Returns the bytes of a node, or null.</param>
    /// <param name="missing">Hash of the missing or malformed node, if the lookup could not complete.</param>
    public static TrieLookup Run(Hash32 root, Hash32 key, Func<Hash32, ReadOnlyMemory<byte>?> find, out Hash32? missing)
    {
        TrieLookup lookup = new(root, key);
        while (lookup.Next is { } next)
        {
            if (find(next) is { } node && lookup.TryAdvance(node)) continue;
            missing = next;
            return lookup;
        }

        missing = null;
        return lookup;
    }

    /// <summary>Traverses a node and its embedded children.</summary>
    private void Follow(TrieNodeView view)
    {
        Next = null;
        while (true)
        {
            if (!view.IsOnPath(key.Bytes, _depth)) return;
            _depth += view.PathLength;
            if (view.Kind == TrieNodeKind.Leaf)
            {
                Value = view.Value.ToArray();
                return;
            }

            TrieChild child = view.Kind == TrieNodeKind.Extension ? view.Child : view.ChildAt(Nibbles.At(key.Bytes, _depth++));
            if (child.IsEmpty) return;
            if (child.IsHash)
            {
                Next = child.Hash;
                return;
            }

            // The embedded node was already validated with its parent.
            if (!TrieNodeView.TryRead(child.Embedded, _depth, out view)) throw new System.Diagnostics.UnreachableException();
        }
    }
}
