using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>A piece of a dump. The slots of an account come before the account itself, however much storage it has.</summary>
public abstract record StateDumpItem
{
    private StateDumpItem()
    {
    }

    /// <summary>The state root as the dump has it.</summary>
    public sealed record Root(Hash32 Hash) : StateDumpItem;

    /// <summary>A slot of the account that follows.</summary>
    /// <param name="Key">Hash of the storage key.</param>
    /// <param name="Preimage">The storage key itself; null where the dump lacks it.</param>
    public sealed record Slot(Hash32 Key, UInt256 Value, Hash32? Preimage = null) : StateDumpItem
    {
        /// <summary>Hash of the address of its account, in a table that has slots alone; else null.</summary>
        public Hash32? Owner { get; init; }
    }

    /// <summary>A code in a table that has codes alone.</summary>
    public sealed record Bytecode(Hash32 Hash, ReadOnlyMemory<byte> Bytes) : StateDumpItem;

    /// <summary>An account, after all of its slots.</summary>
    /// <param name="Key">Hash of its address.</param>
    /// <param name="Address">Its address; null where the dump lacks it.</param>
    /// <param name="StorageRoot">Root of its storage as the dump has it; null if it says nothing of it.</param>
    /// <param name="CodeHash">Hash of its code as the dump has it; null if it says nothing of it.</param>
    /// <param name="Code">Its code; empty if the dump lacks it.</param>
    public sealed record Account(
        Hash32 Key, Address? Address, ulong Nonce, UInt256 Balance, Hash32? StorageRoot, Hash32? CodeHash,
        ReadOnlyMemory<byte> Code)
        : StateDumpItem
    {
        /// <summary>True if its code comes by itself, as a <see cref="Bytecode"/>.</summary>
        public bool HasSeparateCode { get; init; }

        /// <summary>The address, or else the key: how a person can find it.</summary>
        public string Name => Address?.ToString() ?? $"with the key {Key}";
    }
}
