using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>An item of a state dump. An account's slots always precede the account itself.</summary>
public closed record StateDumpItem
{
    /// <summary>The state root as the dump has it.</summary>
    public sealed record Root(Hash32 Hash) : StateDumpItem;

    /// <summary>A slot of the account that follows.</summary>
    /// <param name="Key">Hash of the storage key.</param>
    /// <param name="Preimage">The storage key itself; null where the dump lacks it.</param>
    public sealed record Slot(Hash32 Key, UInt256 Value, Hash32? Preimage = null) : StateDumpItem
    {
        /// <summary>Hash of the owning account's address if the slot comes from a storage-only table; otherwise null.</summary>
        public Hash32? Owner { get; init; }
    }

    /// <summary>Contract code from a bytecode table.</summary>
    public sealed record Bytecode(Hash32 Hash, ReadOnlyMemory<byte> Bytes) : StateDumpItem;

    /// <summary>An account, after all of its slots.</summary>
    /// <param name="Key">Hash of its address.</param>
    /// <param name="Address">Its address; null if the dump omits it.</param>
    /// <param name="StorageRoot">Its storage root; null if the dump omits it.</param>
    /// <param name="CodeHash">Its code hash; null if the dump omits it.</param>
    /// <param name="Code">Its code; empty if the dump omits it.</param>
    public sealed record Account(
        Hash32 Key, Address? Address, ulong Nonce, UInt256 Balance, Hash32? StorageRoot, Hash32? CodeHash,
        ReadOnlyMemory<byte> Code)
        : StateDumpItem
    {
        /// <summary>True if its code is supplied separately, as a <see cref="Bytecode"/>.</summary>
        public bool HasSeparateCode { get; init; }

        /// <summary>Human-readable identifier: the address, or the key if the address is unknown.</summary>
        public string Name => Address?.ToString() ?? $"with the key {Key}";
    }
}
