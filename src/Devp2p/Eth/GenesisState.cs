using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;

namespace OpSync.Devp2p.Eth;

/// <summary>The state that a genesis allocates, as far as its header needs it.</summary>
internal static class GenesisState
{
    private const long MemoryMax = 1L << 30;

    /// <summary>The contract whose storage root is in the header from Isthmus on (OP Stack specs, "isthmus").</summary>
    private static readonly byte[] MessagePasserAddress =
        GenesisFields.Pad("4200000000000000000000000000000000000016", Address.Size)!;

    /// <summary>Computes the root of the state, and that of the message passer's storage.</summary>
    public static (Hash32 State, Hash32 MessagePasser) ComputeRoots(GenesisFields genesis)
    {
        Hash32 messagePasser = StateAccount.EmptyRoot;

        // For a migrated chain, the state is too large for the file.
        if (genesis.Has("stateHash")) return (new Hash32(genesis.Bytes("stateHash", Hash32.Size)), messagePasser);

        TrieEntries accounts = new(MemoryMax);
        Span<byte> value = stackalloc byte[StateAccount.SizeMax];
        GenesisFields alloc = genesis.Object("alloc");
        foreach (string name in alloc.Names)
        {
            GenesisFields fields = alloc.Object(name);
            byte[] address = GenesisFields.Pad(name, Address.Size)
                ?? throw new InvalidDataException($"alloc: {name} is not an address");
            Hash32 storageRoot = fields.Has("storage") ? StorageRoot(fields.Object("storage")) : StateAccount.EmptyRoot;
            if (address.AsSpan().SequenceEqual(MessagePasserAddress)) messagePasser = storageRoot;
            Hash32 codeHash = Keccak256.Hash(fields.Bytes("code"));
            StateAccount account = new(fields.UInt64("nonce"), fields.UInt256("balance"), storageRoot, codeHash);
            Add(accounts, address, value[..account.Write(value)]);
        }

        return (Root(accounts), messagePasser);
    }

    private static Hash32 StorageRoot(GenesisFields storage)
    {
        TrieEntries slots = new(MemoryMax);
        Span<byte> value = stackalloc byte[StorageValue.SizeMax];
        foreach (string name in storage.Names)
        {
            byte[] slot = GenesisFields.Pad(name, Hash32.Size)
                ?? throw new InvalidDataException($"storage: {name} is not a storage slot");
            UInt256 number = UInt256.ReadBigEndian(storage.Bytes(name, Hash32.Size));
            if (number != default) Add(slots, slot, value[..StorageValue.Write(number, value)]);
        }

        return Root(slots);
    }

    private static void Add(TrieEntries entries, byte[] key, ReadOnlySpan<byte> value)
    {
        if (!entries.TryAdd(Keccak256.Hash(key), value)) throw new InvalidDataException("alloc is too large");
    }

    private static Hash32 Root(TrieEntries entries)
    {
        if (entries.Sort() is not null) throw new InvalidDataException("alloc has a duplicate key");
        StateTrieBuilder builder = new(static (in Hash32 _, ReadOnlySpan<byte> _) => { });
        for (int i = 0; i < entries.Count; i++) builder.Add(entries.KeyAt(i), entries.ValueAt(i));
        return builder.Finish();
    }
}
