using System.Buffers.Binary;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Demo.Samples;

/// <summary>
/// Generates a state shaped like Ethereum's: 3 slots per account, 1 contract per 5 accounts, most storage in a few contracts, and
/// widely shared code. Equal sizes generate equal states.
/// </summary>
/// <remarks>Nodes are generated on demand. Only the account keys and one account's storage are held in memory.</remarks>
public sealed class SampleState
{
    private const int LeavesPerAccount = 4;
    private const int AccountsPerContract = 5;
    private const int ContractsPerCode = 64;
    private const int CodeSizeMax = 24_576;

    /// <summary>Balance of the first account in wei. The n-th account has n times as much.</summary>
    private const ulong Unit = 1_000_000_000_000;

    private readonly (Hash32 Key, int Number)[] _accounts;
    private readonly int _contracts;
    private readonly int _codes;
    private readonly double _firstSlots;

    /// <param name="leaves">Accounts and slots together, roughly.</param>
    public SampleState(int leaves)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(leaves, 1);
        int accounts = (leaves + LeavesPerAccount - 1) / LeavesPerAccount;
        _accounts = [.. Enumerable.Range(0, accounts).Select(static i => (Keccak256.Hash(AddressOf(i).Bytes), i)).Order()];
        _contracts = accounts / AccountsPerContract;
        _codes = (_contracts + ContractsPerCode - 1) / ContractsPerCode;

        // Storage follows Zipf's law: that of the n-th contract is an n-th of the first one's.
        double parts = Enumerable.Range(1, _contracts).Sum(static n => 1.0 / n);
        _firstSlots = (leaves - accounts) / parts;
    }

    public int Accounts => _accounts.Length;

    public long Slots => Enumerable.Range(0, _contracts).Sum(n => (long)SlotsOf(n));

    /// <summary>The address of an account. Contracts come first, the largest at 0.</summary>
    public static Address AddressOf(int number)
    {
        Span<byte> bytes = stackalloc byte[Address.Size];
        BinaryPrimitives.WriteInt32BigEndian(bytes[^sizeof(int)..], number + 1);
        return new Address(bytes);
    }

    /// <summary>Enumerates all nodes and code, children before parents. The last item is the root.</summary>
    public IEnumerable<(StateItemKey Key, byte[] Bytes)> Items()
    {
        Queue<(StateItemKey, byte[])> built = new();
        Hash32[] codes = new Hash32[_codes];
        for (int i = 0; i < _codes; i++)
        {
            SampleRandom random = new(1, (ulong)i);
            byte[] code = new byte[1 + random.Next(1 + random.Next(CodeSizeMax))];
            random.Fill(code);
            codes[i] = Keccak256.Hash(code);
            yield return (new StateItemKey(codes[i], IsCode: true), code);
        }

        StateTrieBuilder storage = new(OnNode);
        StateTrieBuilder state = new(OnNode);
        byte[] value = new byte[StateTrieBuilder.ValueSizeMax];
        foreach ((Hash32 key, int number) in _accounts)
        {
            SampleRandom random = new(2, (ulong)number);
            foreach (Hash32 slot in SlotKeys(SlotsOf(number)))
            {
                storage.Add(slot, value.AsSpan(0, WriteSlot(ref random, value)));
                while (built.TryDequeue(out (StateItemKey, byte[]) node)) yield return node;
            }

            Hash32 root = storage.Finish();
            Hash32 code = StateAccount.EmptyCodeHash;
            if (number < _contracts) code = codes[number < _codes ? number : random.Next(1 + random.Next(_codes))];
            state.Add(key, value.AsSpan(0, new StateAccount(1, Unit * ((ulong)number + 1), root, code).Write(value)));
            while (built.TryDequeue(out (StateItemKey, byte[]) node)) yield return node;
        }

        state.Finish();
        while (built.TryDequeue(out (StateItemKey, byte[]) node)) yield return node;

        void OnNode(in Hash32 hash, ReadOnlySpan<byte> node) =>
            built.Enqueue((new StateItemKey(hash, IsCode: false), node.ToArray()));
    }

    /// <summary>Lays out storage as compilers do: hashed slot numbers starting at 0.</summary>
    private static IEnumerable<Hash32> SlotKeys(int count)
    {
        Hash32[] keys = new Hash32[count];
        Span<byte> slot = stackalloc byte[Hash32.Size];
        for (int i = 0; i < count; i++)
        {
            BinaryPrimitives.WriteInt32BigEndian(slot[^sizeof(int)..], i);
            keys[i] = Keccak256.Hash(slot);
        }

        Array.Sort(keys);
        return keys;
    }

    /// <summary>Half of the values are small numbers, and the others as long as an address or a hash.</summary>
    private static int WriteSlot(ref SampleRandom random, Span<byte> target)
    {
        UInt256 value = random.Next(4) switch
        {
            0 => new UInt256(random.Next(), random.Next(), (uint)random.Next(), 0),
            1 => new UInt256(random.Next(), random.Next(), random.Next(), random.Next()),
            _ => 1 + (random.Next() >> 44),
        };
        return StorageValue.Write(value, target);
    }

    private int SlotsOf(int number) => number < _contracts ? (int)(_firstSlots / (number + 1)) : 0;
}
