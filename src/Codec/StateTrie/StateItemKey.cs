using OpSync.Codec.Primitives;

namespace OpSync.Codec.StateTrie;

/// <summary>A piece of a state that is asked for by its hash.</summary>
/// <param name="Hash">Keccak-256 of its bytes.</param>
/// <param name="IsCode">True for code, false for a trie node. Databases of clients keep them apart.</param>
public readonly record struct StateItemKey(Hash32 Hash, bool IsCode)
{
    /// <summary>Its key in a store of states.</summary>
    public Hash32 StoreKey => IsCode ? StateAccount.CodeKey(Hash) : Hash;
}
