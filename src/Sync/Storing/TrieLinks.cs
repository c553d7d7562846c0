using System.Diagnostics;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Sync.Storing;

/// <summary>
/// Extracts the references of a stored node, for stores that prune unreachable items: see <see cref="ITrieStore"/>.
/// </summary>
public static class TrieLinks
{
    /// <summary>
    /// Returns the store keys that a node references: its children and, for an account, its storage root and code.
    /// </summary>
    /// <param name="node">The bytes of a node.</param>
    /// <exception cref="InvalidDataException">The bytes are not a state trie node.</exception>
    public static IReadOnlyList<Hash32> Below(ReadOnlyMemory<byte> node)
    {
        // A node's depth is not stored, so try each one. Only the validity of a leaf or an embedded node depends on it.
        List<Hash32> links = [];
        for (int depth = 0; depth <= Nibbles.KeyCount; depth++)
        {
            if (!TrieNodeView.TryRead(node.Span, depth, out TrieNodeView view)) continue;
            Visit(view, depth, links);
            return links;
        }

        throw new InvalidDataException("The bytes are not a state trie node.");
    }

    private static void Visit(TrieNodeView view, int depth, List<Hash32> links)
    {
        switch (view.Kind)
        {
            case TrieNodeKind.Branch:
                for (int i = 0; i < TrieNodeView.Radix; i++) Follow(view.ChildAt(i), depth + 1, links);
                break;
            case TrieNodeKind.Extension:
                Follow(view.Child, depth + view.PathLength, links);
                break;
            case TrieNodeKind.Leaf when StateAccount.TryRead(view.Value, out StateAccount account):
                if (account.HasStorage) links.Add(new StateItemKey(account.StorageRoot, IsCode: false).StoreKey);
                if (account.HasCode) links.Add(new StateItemKey(account.CodeHash, IsCode: true).StoreKey);
                break;
            default:
                break;   // the value of a slot
        }
    }

    private static void Follow(TrieChild child, int depth, List<Hash32> links)
    {
        if (child.IsEmpty) return;
        if (child.IsHash)
        {
            links.Add(child.Hash);
            return;
        }

        // The embedded node was already validated with its parent.
        if (!TrieNodeView.TryRead(child.Embedded, depth, out TrieNodeView view)) throw new UnreachableException();
        Visit(view, depth, links);
    }
}
