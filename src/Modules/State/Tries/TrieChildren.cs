using System.Diagnostics;
using OpSync.Codec.StateTrie;

namespace OpSync.Modules.State.Tries;

/// <summary>Finds the children of a trie node. The instance is reused for each node.</summary>
internal sealed class TrieChildren
{
    /// <summary>What the node refers to by hash: other nodes, storage and code.</summary>
    public List<(StateItemKey Key, TriePosition Place)> Children { get; } = [];

    /// <summary>Fraction of the state that this node completes without further requests.</summary>
    public double ShareDone { get; private set; }

    /// <summary>Parses a node at its position in the trie.</summary>
    /// <returns>False if the bytes are not valid at that position.</returns>
    public bool TryRead(ReadOnlySpan<byte> node, TriePosition position)
    {
        Children.Clear();
        ShareDone = 0;
        return TrieNodeView.TryRead(node, position.Depth, out TrieNodeView view) && TryVisit(view, position);
    }

    private bool TryVisit(TrieNodeView view, TriePosition position)
    {
        if (view.Kind == TrieNodeKind.Branch)
        {
            for (int i = 0; i < TrieNodeView.Radix; i++)
            {
                if (!TryFollow(view.ChildAt(i), position.Below(i, position.Share / TrieNodeView.Radix))) return false;
            }

            return true;
        }

        for (int i = 0, length = view.PathLength; i < length; i++) position = position.Below(view.PathAt(i), position.Share);
        return view.Kind == TrieNodeKind.Extension ? TryFollow(view.Child, position) : TryReadValue(view.Value, position);
    }

    private bool TryFollow(TrieChild child, TriePosition position)
    {
        if (child.IsEmpty)
        {
            ShareDone += position.Share;
        }
        else if (child.IsHash)
        {
            Children.Add((new StateItemKey(child.Hash, IsCode: false), position));
        }
        else
        {
            // The embedded node was already validated with its parent.
            if (!TrieNodeView.TryRead(child.Embedded, position.Depth, out TrieNodeView view)) throw new UnreachableException();
            return TryVisit(view, position);
        }

        return true;
    }

    private bool TryReadValue(ReadOnlySpan<byte> value, TriePosition position)
    {
        if (position.IsStorage)
        {
            ShareDone += position.Share;
            return StorageValue.TryRead(value, out _);
        }

        if (!StateAccount.TryRead(value, out StateAccount account)) return false;
        if (account.HasCode) Children.Add((new StateItemKey(account.CodeHash, IsCode: true), position.Code()));
        if (account.HasStorage) Children.Add((new StateItemKey(account.StorageRoot, IsCode: false), position.Storage()));
        else ShareDone += position.Share;
        return true;
    }
}
