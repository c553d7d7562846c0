using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.Sync.Storing;

namespace OpSync.Modules.State.Tries;

/// <summary>
/// Rebuilds the tries of a state from a dump, and yields the items to store, in order: nodes, code, and the addresses and storage
/// keys in the dump.
/// </summary>
/// <remarks>
/// Each call yields its items lazily: they may be stored in batches, but must all be enumerated. A large dump must list its
/// accounts in key order, as geth writes them, and the same applies to the slots of a large storage trie. Smaller ones may be in
/// any order. Items stored before an error is detected are harmless, because each node's subtree is complete.
/// </remarks>
internal sealed class StateImport
{
    /// <summary>Bytes of code at most: see <see cref="ITrieStore"/>.</summary>
    private const int CodeSizeMax = 48 << 10;

    private readonly Hash32 _root;
    private readonly TrieInput _storage;
    private readonly TrieInput _state;
    private readonly byte[] _value = new byte[StateTrieBuilder.ValueSizeMax];
    private readonly long _slotBytesMax;

    /// <param name="root">The expected state root.</param>
    /// <param name="slotBytesMax">Memory for sorting one account's storage: about 160 bytes per slot.</param>
    /// <param name="accountBytesMax">Memory for sorting accounts: about 300 bytes each.</param>
    public StateImport(Hash32 root, long slotBytesMax = 256L << 20, long accountBytesMax = 64L << 20)
    {
        _root = root;
        _slotBytesMax = slotBytesMax;
        _storage = new TrieInput(slotBytesMax);
        _state = new TrieInput(accountBytesMax);
    }

    public long Accounts { get; private set; }

    public long Slots { get; private set; }

    /// <summary>
    /// Human-readable error in the dump, with advice; null if there is none. The import cannot continue after an error.
    /// </summary>
    public string? Fault { get; private set; }

    /// <summary>Processes the next item of the dump.</summary>
    public IEnumerable<TrieItem> Take(StateDumpItem item)
    {
        if (Fault is not null) return [];
        return item switch
        {
            StateDumpItem.Root root => TakeRoot(root.Hash),
            StateDumpItem.Slot slot => slot.Value == default ? [] : TakeSlot(slot),   // a slot that was cleared has no leaf
            StateDumpItem.Bytecode code => TakeCode($"with the hash {code.Hash}", code.Hash, code.Bytes),
            StateDumpItem.Account account => TakeAccount(account),
        };
    }

    /// <summary>Completes the import. If <see cref="Fault"/> is null afterwards, the entire state has been yielded.</summary>
    public IEnumerable<TrieItem> Finish()
    {
        if (Fault is not null) yield break;
        Hash32 root = default;
        foreach (TrieItem node in _state.Finish(r => root = r)) yield return node;
        if (_state.DuplicateKey is { } duplicate)
        {
            Fault = $"The dump has the key {duplicate} twice.";
        }
        else if (root != _root)
        {
            Fault = $"The {Accounts} accounts of the dump have the state root {root}, not {_root}. Either it is of another "
                + "block, or it lacks accounts: geth leaves out those whose addresses it does not know, unless it dumps with "
                + "--incompletes, and op-reth lists as many rows as --len says.";
        }
    }

    private IEnumerable<TrieItem> TakeRoot(Hash32 root)
    {
        if (root != _root) Fault = $"The dump is of another block: its state root is {root}, not {_root}.";
        return [];
    }

    private IEnumerable<TrieItem> TakeSlot(StateDumpItem.Slot slot)
    {
        Slots++;
        IEnumerable<TrieItem> built = _storage.Add(slot.Key, _value.AsMemory(0, StorageValue.Write(slot.Value, _value)));
        if (_storage.IsFull)
        {
            Fault = $"An account has more than {_storage.Count - 1} slots not sorted by hash, which do not fit into "
                + $"{_slotBytesMax >> 20} MB.";
        }

        return slot.Preimage is { } key ? built.Append(new TrieItem(slot.Key, key.ToArray(), TrieItemKind.Preimage)) : built;
    }

    private IEnumerable<TrieItem> TakeCode(string name, Hash32 hash, ReadOnlyMemory<byte> code)
    {
        if (code.Length <= CodeSizeMax) return [new TrieItem(StateAccount.CodeKey(hash), code, TrieItemKind.Code)];
        Fault = $"The code {name} has {code.Length} bytes, but the store's limit is {CodeSizeMax}.";
        return [];
    }

    private IEnumerable<TrieItem> TakeAccount(StateDumpItem.Account account)
    {
        Accounts++;
        Hash32 codeHash = account.HasSeparateCode
            ? account.CodeHash ?? StateAccount.EmptyCodeHash : Keccak256.Hash(account.Code.Span);
        if (account.CodeHash is { } stated && stated != codeHash)
        {
            Fault = account.Code.IsEmpty
                ? $"The dump lacks the code of account {account.Name}: it was made without code (--nocode)."
                : $"The code of account {account.Name} has the hash {codeHash}, not {stated}.";
            yield break;
        }

        if (account.Address is { } address)
            yield return new TrieItem(account.Key, address.Bytes.ToArray(), TrieItemKind.Preimage);
        if (!account.Code.IsEmpty)
        {
            foreach (TrieItem code in TakeCode($"of account {account.Name}", codeHash, account.Code)) yield return code;
            if (Fault is not null) yield break;
        }

        long slots = _storage.Count;
        Hash32 root = default;
        foreach (TrieItem node in _storage.Finish(r => root = r)) yield return node;
        if (_storage.DuplicateKey is { } duplicate)
        {
            Fault = $"The dump has the key {duplicate} twice.";
            yield break;
        }

        if (account.StorageRoot is { } storageRoot && storageRoot != root)
        {
            Fault = slots == 0
                ? $"The dump lacks the storage of account {account.Name}: it was made without storage (--nostorage), or by a "
                    + "node that does not know the storage keys."
                : $"The dump lacks storage of account {account.Name}: its {slots} slots have the root {root}, not "
                    + $"{account.StorageRoot}. The node that made it does not know all storage keys (preimages). Take the dump "
                    + "from one that does, or keyed by hash, as 'geth snapshot dump' writes it.";
            yield break;
        }

        StateAccount value = new(account.Nonce, account.Balance, root, codeHash);
        foreach (TrieItem node in _state.Add(account.Key, _value.AsMemory(0, value.Write(_value)))) yield return node;
        if (_state.IsFull)
        {
            Fault = $"The dump's accounts are unsorted from the key {_state.FirstUnorderedKey} on, "
                + $"and it is too large to be sorted "
                + "here. Sort its lines by key.";
        }
    }
}
