using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>The way from a root to one key. The caller finds each node, wherever it is kept.</summary>
/// <remarks>The nodes passed are the proof of the key, also of one that is absent: the last of them shows that no path goes on
/// there.</remarks>
/// <param name="root">Root of the trie.</param>
public sealed class TrieLookup(Hash32 root, Hash32 key)
{
    private readonly List<ReadOnlyMemory<byte>> _nodes = [];
    private int _depth;

    /// <summary>Hash of the node that is needed next; null once the way has ended.</summary>
    public Hash32? Next { get; private set; } = root == StateAccount.EmptyRoot ? null : root;

    /// <summary>The nodes from the root on.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Nodes => _nodes;

    /// <summary>The value, once the way has ended; null if the key is absent.</summary>
    public ReadOnlyMemory<byte>? Value { get; private set; }

    /// <summary>Goes on through the node that was asked for.</summary>
    /// <param name="node">Bytes with the hash <see cref="Next"/>.</param>
    /// <returns>False if they are no node of a state trie.</returns>
    /// <exception cref="InvalidOperationException">None was asked for.</exception>
    public bool TryAdvance(ReadOnlyMemory<byte> node)
    {
        if (Next is null) throw new InvalidOperationException("The way has ended.");
        if (!TrieNodeView.TryRead(node.Span, _depth, out TrieNodeView view)) return false;
        _nodes.Add(node);
        Follow(view);
        return true;
    }

    /// <summary>Finds the nodes of a key by their hashes.</summary>
    /// <param name="root">Root of the trie.</param>
    /// <param name="find">Gives the bytes of a node, or null.</param>
    /// <param name="missing">Hash of a node that is missing or malformed, if the way has no end.</param>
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

    /// <summary>Walks through a node and the children that stand in it.</summary>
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

            // It was read with its parent.
            if (!TrieNodeView.TryRead(child.Embedded, _depth, out view)) throw new System.Diagnostics.UnreachableException();
        }
    }
}
