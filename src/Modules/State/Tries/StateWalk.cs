using System.Diagnostics;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// Traverses a stored state from left to right, to write a dump or to verify that the state is complete and intact.
/// </summary>
/// <remarks>
/// The caller looks up the keys from <see cref="NextKeys"/>, passes the result to <see cref="Take"/>, and reads as far as
/// possible. Only nodes to the right of the current path are held, so memory use is independent of the size of the state.
/// </remarks>
internal sealed class StateWalk
{
    private readonly Stack<Step> _ahead = new();
    private readonly List<(int Position, Step Step)> _requested = [];
    private readonly List<Hash32> _keys = [];

    /// <param name="root">State root of a stored state.</param>
    public StateWalk(Hash32 root)
    {
        if (root == StateAccount.EmptyRoot) return;
        _ahead.Push(new Step(new StateItemKey(root, IsCode: false), default, 0, isStorage: false));
    }

    /// <summary>True once the entire state has been read.</summary>
    public bool IsDone => _ahead.Count == 0;

    /// <summary>
    /// Human-readable description of missing or corrupt data; null if there is none. The walk cannot continue after an error.
    /// </summary>
    public string? Fault { get; private set; }

    /// <summary>Returns the distinct keys to look up next.</summary>
    /// <param name="max">Maximum number of keys.</param>
    /// <returns>A reused list, valid until the next call.</returns>
    public IReadOnlyList<Hash32> NextKeys(int max)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(max, 1);
        Dictionary<Hash32, int> positions = [];
        _requested.Clear();
        _keys.Clear();
        foreach (Step step in _ahead)
        {
            if (step.Bytes is not null) continue;
            if (!positions.TryGetValue(step.Key.StoreKey, out int position))
            {
                if (_keys.Count == max) break;
                positions.Add(step.Key.StoreKey, position = _keys.Count);
                _keys.Add(step.Key.StoreKey);
            }

            _requested.Add((position, step));
        }

        return _keys;
    }

    /// <summary>Accepts the lookup results.</summary>
    /// <param name="found">For each key in order, its bytes or null.</param>
    public void Take(IReadOnlyList<byte[]?> found)
    {
        ArgumentNullException.ThrowIfNull(found);
        if (found.Count != _keys.Count)
            throw new ArgumentException($"Expected {_keys.Count} lookup results, got {found.Count}.");
        foreach ((int position, Step step) in _requested) step.Bytes = found[position];
        foreach ((int position, Step step) in _requested)
        {
            if (Fault is not null) return;
            if (found[position] is not { } bytes) Fault = $"The state is incomplete: {step.Key.Hash} is missing.";
            else if (Keccak256.Hash(bytes) != step.Key.Hash)
                Fault = $"The state is damaged: {step.Key.Hash} does not match its content.";
        }
    }

    /// <summary>Reads until it reaches a node that has not been loaded.</summary>
    /// <param name="items">Receives accounts, each after its slots.</param>
    public void Read(ICollection<StateDumpItem> items)
    {
        ArgumentNullException.ThrowIfNull(items);
        while (Fault is null && _ahead.TryPeek(out Step? step) && step.Bytes is { } bytes)
        {
            _ahead.Pop();
            if (step.Account is { } account)
            {
                items.Add(new StateDumpItem.Account(
                    step.Path, null, account.Nonce, account.Balance, account.StorageRoot, account.CodeHash, bytes));
            }
            else if (!TrieNodeView.TryRead(bytes, step.Depth, out TrieNodeView view)
                || !TryVisit(view, step, step.Path, step.Depth, items))
            {
                Fault = $"{step.Key.Hash} is not a state trie node.";
            }
        }
    }

    /// <summary>Reads a node. Its children are pushed from right to left, so that they are popped in order.</summary>
    private bool TryVisit(TrieNodeView view, Step step, Hash32 path, int depth, ICollection<StateDumpItem> items)
    {
        if (view.Kind == TrieNodeKind.Branch)
        {
            // A slot embedded in the node is emitted before its siblings. Only accounts must be in order, and they are never
            // embedded.
            for (int i = TrieNodeView.Radix - 1; i >= 0; i--)
            {
                if (!TryFollow(view.ChildAt(i), step, With(path, depth, i), depth + 1, items)) return false;
            }

            return true;
        }

        for (int i = 0, length = view.PathLength; i < length; i++) path = With(path, depth++, view.PathAt(i));
        if (view.Kind == TrieNodeKind.Extension) return TryFollow(view.Child, step, path, depth, items);
        if (step.IsStorage)
        {
            bool isValue = StorageValue.TryRead(view.Value, out UInt256 value);
            items.Add(new StateDumpItem.Slot(path, value));
            return isValue;
        }

        if (!StateAccount.TryRead(view.Value, out StateAccount account)) return false;
        _ahead.Push(new Step(new StateItemKey(account.CodeHash, IsCode: true), path, depth, isStorage: false)
        {
            Account = account,
            Bytes = account.HasCode ? null : [],
        });
        if (!account.HasStorage) return true;
        _ahead.Push(new Step(new StateItemKey(account.StorageRoot, IsCode: false), default, 0, isStorage: true));
        return true;
    }

    private bool TryFollow(TrieChild child, Step step, Hash32 path, int depth, ICollection<StateDumpItem> items)
    {
        if (child.IsEmpty) return true;
        if (child.IsHash)
        {
            _ahead.Push(new Step(new StateItemKey(child.Hash, IsCode: false), path, depth, step.IsStorage));
            return true;
        }

        // The embedded node was already validated with its parent.
        if (!TrieNodeView.TryRead(child.Embedded, depth, out TrieNodeView view)) throw new UnreachableException();
        return TryVisit(view, step, path, depth, items);
    }

    private static Hash32 With(Hash32 path, int depth, int nibble)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        path.CopyTo(bytes);
        bytes[depth >> 1] |= (byte)(nibble << ((~depth & 1) << 2));
        return new Hash32(bytes);
    }

    /// <summary>A node that is yet to be visited, or an account that is waiting for its code.</summary>
    private sealed class Step(StateItemKey key, Hash32 path, int depth, bool isStorage)
    {
        public StateItemKey Key { get; } = key;

        /// <summary>The nibbles of the path to the node, padded with zeros.</summary>
        public Hash32 Path { get; } = path;

        public int Depth { get; } = depth;

        public bool IsStorage { get; } = isStorage;

        public StateAccount? Account { get; init; }

        public byte[]? Bytes { get; set; }
    }
}
