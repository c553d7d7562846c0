using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>Identifies a trie node or contract code by hash.</summary>
/// <param name="Hash">Keccak-256 of its bytes.</param>
/// <param name="IsCode">True for code, false for a trie node. Client databases store them separately.</param>
public readonly record struct StateItemKey(Hash32 Hash, bool IsCode)
{
    /// <summary>The item's key in the state store.</summary>
    public Hash32 StoreKey => IsCode ? StateAccount.CodeKey(Hash) : Hash;
}
