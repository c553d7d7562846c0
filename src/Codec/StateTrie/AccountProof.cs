using System.Text.Json;
using OpSync.Codec.Json;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>
/// Builds an <c>eth_getProof</c> response from trie nodes, independently of where they are stored. Also provides the plain values
/// for other account queries.
/// </summary>
/// <remarks>
/// The caller fetches the nodes in <see cref="NeededNodes"/> and passes them to <see cref="TryAdvance"/> until none are needed.
/// All slots are traversed in parallel, so the number of rounds equals the depth of the tries.
/// </remarks>
public sealed class AccountProof
{
    private readonly Address _address;
    private readonly IReadOnlyList<ReadOnlyMemory<byte>> _slots;
    private readonly TrieLookup _account;
    private readonly List<TrieLookup> _storage = [];

    /// <param name="root">State root of the block.</param>
    /// <param name="slots">The requested storage keys, up to 32 bytes each. The caller limits their number.</param>
    /// <exception cref="ArgumentException">A key is too long.</exception>
    public AccountProof(Hash32 root, Address address, IReadOnlyList<ReadOnlyMemory<byte>> slots)
    {
        if (slots.Any(s => s.Length > Hash32.Size))
            throw new ArgumentException($"A storage key has at most {Hash32.Size} bytes.", nameof(slots));
        _address = address;
        _slots = slots;
        _account = new TrieLookup(root, Keccak256.Hash(address.Bytes));
        ReadAccount();
    }

    /// <summary>The account; null until it is found, or if it does not exist.</summary>
    public StateAccount? Account { get; private set; }

    /// <summary>Distinct hashes of the nodes needed next; empty when the proof is complete.</summary>
    public IReadOnlyList<Hash32> NeededNodes => [.. PendingLookups.Select(l => l.Next!.Value).Distinct()];

    /// <summary>Returns the value of the requested slot at an index.</summary>
    public UInt256 ValueAt(int slot) =>
        _storage.Count > 0 && _storage[slot].Value is { } value && StorageValue.TryRead(value.Span, out UInt256 number)
            ? number
            : default;

    /// <summary>Advances the lookups with a needed node.</summary>
    /// <returns>False if it is not a valid trie node, or leads to an invalid account or value.</returns>
    public bool TryAdvance(Hash32 hash, ReadOnlyMemory<byte> node)
    {
        foreach (TrieLookup lookup in PendingLookups.Where(l => l.Next == hash).ToArray())
        {
            if (!lookup.TryAdvance(node)) return false;
            if (lookup != _account && lookup.Value is { } value && !StorageValue.TryRead(value.Span, out _)) return false;
        }

        return ReadAccount();
    }

    /// <summary>Completes the proof from a set of nodes.</summary>
    /// <param name="nodes">Nodes by hash.</param>
    /// <returns>False if a node is missing or invalid.</returns>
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

    /// <summary>Writes the response in geth's format.</summary>
    public void WriteTo(Utf8JsonWriter writer)
    {
        // For a missing account, geth returns zeros rather than the empty hashes.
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

            // A 32-byte key is returned as data, and a shorter one as a quantity.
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
