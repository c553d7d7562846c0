using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.TestKit;

/// <summary>A random state that can change, with all the nodes and code of each of its roots.</summary>
public sealed class TestState
{
    private readonly SortedDictionary<Hash32, (ulong Nonce, Hash32 Code, SortedDictionary<Hash32, ulong> Slots)> _accounts = [];
    private readonly Random _random;

    public TestState(int seed, int accounts, int slotsMax, int hugeSlots = 0)
    {
        _random = Seeds.Create(seed);
        byte[][] codes = [.. Enumerable.Range(0, 5).Select(_ => _random.NextBytes(_random.Next(1, 2_000)))];
        for (int i = 0; i < accounts; i++)
        {
            byte[] code = _random.Next(3) == 0 ? codes[_random.Next(codes.Length)] : [];
            int slots = i == 0 && hugeSlots > 0 ? hugeSlots : code.Length > 0 ? _random.Next(slotsMax) : 0;
            SortedDictionary<Hash32, ulong> storage = Slots(slots);
            _accounts[Key()] = (1, AddCode(code), storage);

            // Some contracts are copies of each other.
            if (_random.Next(10) == 0) _accounts[Key()] = (2, AddCode(code), new(storage));
        }

        Seal();
    }

    public Hash32 Root { get; private set; }

    /// <summary>The trie nodes and code of all roots so far, as a source stores them.</summary>
    public Dictionary<StateItemKey, byte[]> Items { get; } = [];

    /// <summary>Updates the nonce and storage of some accounts, as a block would.</summary>
    public void Change(int accounts)
    {
        foreach (Hash32 key in _accounts.Keys.OrderBy(_ => _random.Next()).Take(accounts).ToArray())
        {
            var (nonce, code, slots) = _accounts[key];
            if (slots.Count > 0) slots = new(slots) { [Key()] = 7 };
            _accounts[key] = (nonce + 1, code, slots);
        }

        Seal();
    }

    /// <summary>Adds an account with the given code and storage.</summary>
    public void Add(byte[] code, params (Hash32 Key, ulong Value)[] slots)
    {
        SortedDictionary<Hash32, ulong> storage = [];
        foreach ((Hash32 key, ulong value) in slots) storage[key] = value;
        _accounts[Key()] = (1, AddCode(code), storage);
        Seal();
    }

    /// <summary>Counts the stored items reachable from a root, and throws if one is missing.</summary>
    public static int Count(Hash32 root, IReadOnlyDictionary<Hash32, byte[]> store)
    {
        HashSet<Hash32> seen = [];
        Walk(new StateItemKey(root, IsCode: false), 0, isStorage: false);
        return seen.Count;

        void Walk(StateItemKey key, int depth, bool isStorage)
        {
            if (key.Hash == StateAccount.EmptyRoot || !seen.Add(key.StoreKey)) return;
            Check(store.TryGetValue(key.StoreKey, out byte[]? bytes), $"{key} is missing.");
            if (key.IsCode) return;
            Check(TrieNodeView.TryRead(bytes, depth, out TrieNodeView view), $"{key} is no node.");
            Visit(view, depth, isStorage);
        }

        void Visit(TrieNodeView view, int depth, bool isStorage)
        {
            if (view.Kind == TrieNodeKind.Leaf)
            {
                if (isStorage) return;
                Check(StateAccount.TryRead(view.Value, out StateAccount account), "A leaf is no account.");
                Walk(new StateItemKey(account.StorageRoot, IsCode: false), 0, isStorage: true);
                if (account.HasCode) Walk(new StateItemKey(account.CodeHash, IsCode: true), 0, isStorage: true);
                return;
            }

            for (int i = 0; i < (view.Kind == TrieNodeKind.Branch ? TrieNodeView.Radix : 1); i++)
            {
                TrieChild child = view.Kind == TrieNodeKind.Branch ? view.ChildAt(i) : view.Child;
                int below = depth + Math.Max(1, view.PathLength);
                if (child.IsHash) Walk(new StateItemKey(child.Hash, IsCode: false), below, isStorage);
                else if (!child.IsEmpty && TrieNodeView.TryRead(child.Embedded, below, out TrieNodeView embedded))
                    Visit(embedded, below, isStorage);
            }
        }
    }

    private static void Check(bool condition, string problem)
    {
        if (!condition) throw new InvalidOperationException(problem);
    }

    private Hash32 Key() => new(_random.NextBytes(Hash32.Size));

    private SortedDictionary<Hash32, ulong> Slots(int count)
    {
        SortedDictionary<Hash32, ulong> slots = [];
        byte[] key = _random.NextBytes(Hash32.Size);
        while (slots.Count < count)
        {
            // Some keys differ only in their last bytes, which produces embedded nodes.
            _random.NextBytes(key.AsSpan(_random.Next(20) == 0 ? 28 : 0));
            slots[new Hash32(key)] = (ulong)_random.Next(1, 100);
        }

        return slots;
    }

    private Hash32 AddCode(byte[] code)
    {
        Hash32 hash = Keccak256.Hash(code);
        if (code.Length > 0) Items[new StateItemKey(hash, IsCode: true)] = code;
        return hash;
    }

    private void Seal()
    {
        StateTrieBuilder builder = new((in Hash32 hash, ReadOnlySpan<byte> node) =>
            Items[new StateItemKey(hash, IsCode: false)] = node.ToArray());
        Dictionary<Hash32, StateAccount> accounts = [];
        Span<byte> value = stackalloc byte[StateTrieBuilder.ValueSizeMax];
        foreach ((Hash32 key, var account) in _accounts)
        {
            foreach ((Hash32 slot, ulong number) in account.Slots) builder.Add(slot, value[..StorageValue.Write(number, value)]);
            accounts[key] = new StateAccount(account.Nonce, 5, builder.Finish(), account.Code);
        }

        foreach (Hash32 key in _accounts.Keys) builder.Add(key, value[..accounts[key].Write(value)]);
        Root = builder.Finish();
    }
}
