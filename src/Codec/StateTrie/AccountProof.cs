using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Answers <c>eth_getProof</c> from the nodes of a state, wherever they are kept. It also gives the values alone, for
/// the other questions about an account.</summary>
/// <remarks>
/// The caller looks up <see cref="NeededNodes"/> and hands the result to <see cref="TryAdvance"/> until nothing is wanted. All slots go
/// down side by side, so the rounds are as many as the tries are deep.
/// </remarks>
public sealed class AccountProof
{
    private readonly Address _address;
    private readonly IReadOnlyList<ReadOnlyMemory<byte>> _slots;
    private readonly TrieLookup _account;
    private readonly List<TrieLookup> _storage = [];

    /// <param name="root">State root of the block.</param>
    /// <param name="slots">Storage keys of up to 32 bytes, as they were asked for. How many is for the caller to limit.</param>
    /// <exception cref="ArgumentException">A longer key.</exception>
    public AccountProof(Hash32 root, Address address, IReadOnlyList<ReadOnlyMemory<byte>> slots)
    {
        if (slots.Any(s => s.Length > Hash32.Size))
            throw new ArgumentException($"A storage key has at most {Hash32.Size} bytes.", nameof(slots));
        _address = address;
        _slots = slots;
        _account = new TrieLookup(root, Keccak256.Hash(address.Bytes));
        ReadAccount();
    }

    /// <summary>The account, once it is found; null as long as it is not, and if there is none.</summary>
    public StateAccount? Account { get; private set; }

    /// <summary>Hashes of the nodes needed next, each once; none when all is there.</summary>
    public IReadOnlyList<Hash32> NeededNodes => [.. PendingLookups.Select(l => l.Next!.Value).Distinct()];

    /// <summary>The value of a slot, by its position in what was asked for.</summary>
    public UInt256 ValueAt(int slot) =>
        _storage.Count > 0 && _storage[slot].Value is { } value && StorageValue.TryRead(value.Span, out UInt256 number)
            ? number
            : default;

    /// <summary>Takes a node that was wanted.</summary>
    /// <returns>False if it is no node of a state trie, or leads to something that is no account or value.</returns>
    public bool TryAdvance(Hash32 hash, ReadOnlyMemory<byte> node)
    {
        foreach (TrieLookup lookup in PendingLookups.Where(l => l.Next == hash).ToArray())
        {
            if (!lookup.TryAdvance(node)) return false;
            if (lookup != _account && lookup.Value is { } value && !StorageValue.TryRead(value.Span, out _)) return false;
        }

        return ReadAccount();
    }

    /// <summary>Takes all that is wanted out of some nodes.</summary>
    /// <param name="nodes">Nodes by their hashes.</param>
    /// <returns>False if one is missing or is no node of a state trie.</returns>
    public bool TryAdvanceAll(IReadOnlyDictionary<Hash32, byte[]> nodes)
    {
        while (NeededNodes is { Count: > 0 } needed)
        {
            foreach (Hash32 hash in needed)
            {
                if (!nodes.TryGetValue(hash, out byte[]? node) || !TryAdvance(hash, node)) return false;
            }
        }

        return true;
    }

    /// <summary>Writes the answer as geth does.</summary>
    public void WriteTo(Utf8JsonWriter writer)
    {
        // Of an account that is not there, geth gives zeros, not the hashes of nothing.
        StateAccount account = Account ?? default;
        writer.WriteStartObject();
        writer.WriteData("address"u8, in _address);
        WriteNodes(writer, "accountProof"u8, _account.Nodes);
        writer.WriteQuantity("balance"u8, account.Balance);
        writer.WriteData("codeHash"u8, account.CodeHash);
        writer.WriteQuantity("nonce"u8, account.Nonce);
        writer.WriteData("storageHash"u8, account.StorageRoot);
        writer.WriteStartArray("storageProof"u8);
        for (int i = 0; i < _slots.Count; i++)
        {
            writer.WriteStartObject();

            // A whole key comes back whole, a shorter one as a number.
            if (_slots[i].Length == Hash32.Size) writer.WriteData("key"u8, _slots[i].Span);
            else writer.WriteQuantity("key"u8, UInt256.ReadBigEndian(_slots[i].Span));
            writer.WriteQuantity("value"u8, ValueAt(i));
            WriteNodes(writer, "proof"u8, _storage.Count > 0 ? _storage[i].Nodes : []);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
        writer.WriteEndObject();
    }

    private IEnumerable<TrieLookup> PendingLookups => _storage.Prepend(_account).Where(l => l.Next is not null);

    private bool ReadAccount()
    {
        if (_storage.Count > 0 || _account.Value is not { } value) return true;
        if (!StateAccount.TryRead(value.Span, out StateAccount account)) return false;
        Account = account;
        Span<byte> key = stackalloc byte[Hash32.Size];
        foreach (ReadOnlyMemory<byte> slot in _slots)
        {
            key.Clear();
            slot.Span.CopyTo(key[(Hash32.Size - slot.Length)..]);
            _storage.Add(new TrieLookup(account.StorageRoot, Keccak256.Hash(key)));
        }

        return true;
    }

    private static void WriteNodes(Utf8JsonWriter writer, ReadOnlySpan<byte> name, IReadOnlyList<ReadOnlyMemory<byte>> nodes)
    {
        writer.WriteStartArray(name);
        foreach (ReadOnlyMemory<byte> node in nodes) writer.WriteDataValue(node.Span);
        writer.WriteEndArray();
    }
}
