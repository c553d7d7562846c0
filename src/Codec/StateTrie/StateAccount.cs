using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Trie;

namespace OpSync.Codec.StateTrie;

/// <summary>An account as stored in the state trie (yellow paper, section 4.1).</summary>
/// <param name="Nonce">Number of transactions sent or contracts created.</param>
/// <param name="StorageRoot">Root of its storage.</param>
/// <param name="CodeHash">Keccak-256 of its code.</param>
public readonly record struct StateAccount(ulong Nonce, UInt256 Balance, Hash32 StorageRoot, Hash32 CodeHash)
{
    /// <summary>Maximum encoded size in bytes.</summary>
    public const int SizeMax = 2 + (1 + sizeof(ulong)) + (3 * (1 + Hash32.Size));

    /// <summary>The root of a trie without keys.</summary>
    public static Hash32 EmptyRoot => OrderedTrie.EmptyRoot;

    /// <summary>The hash of empty code.</summary>
    public static Hash32 EmptyCodeHash { get; } = Keccak256.Hash([]);

    /// <summary>True if it has storage.</summary>
    public bool HasStorage => StorageRoot != EmptyRoot;

    /// <summary>True if it has code.</summary>
    public bool HasCode => CodeHash != EmptyCodeHash;

    /// <summary>Returns the store key for code: its hash with every bit inverted.</summary>
    /// <remarks>
    /// Nodes are stored by hash, and a stored node implies that its whole subtree is stored. Any user can deploy code that is
    /// byte-identical to a storage node. Under a shared key, that code would mark an unfetched subtree as complete.
    /// </remarks>
    public static Hash32 CodeKey(Hash32 codeHash)
    {
        Span<byte> key = stackalloc byte[Hash32.Size];
        for (int i = 0; i < key.Length; i++) key[i] = (byte)~codeHash.Bytes[i];
        return new Hash32(key);
    }

    /// <summary>Reads the value of a leaf in the state trie.</summary>
    public static bool TryRead(ReadOnlySpan<byte> value, out StateAccount account)
    {
        account = default;
        RlpReader outer = new(value);
        if (!outer.TryReadList(out RlpReader fields) || !outer.IsEnd) return false;
        if (!fields.TryReadUInt64(out ulong nonce) || !fields.TryReadUInt256(out UInt256 balance)) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> root, Hash32.Size) || root.Length != Hash32.Size) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> code, Hash32.Size) || code.Length != Hash32.Size) return false;
        if (!fields.IsEnd) return false;
        account = new StateAccount(nonce, balance, new Hash32(root), new Hash32(code));
        return true;
    }

    /// <summary>Encodes the value for a trie leaf.</summary>
    /// <param name="target">At least <see cref="SizeMax"/> bytes.</param>
    /// <returns>Bytes written.</returns>
    public int Write(Span<byte> target)
    {
        Span<byte> balance = stackalloc byte[UInt256.Size];
        balance = balance[Balance.WriteBigEndian(balance)..];
        RlpWriter writer = new(target);
        writer.WriteListHeader(RlpWriter.UInt64Size(Nonce) + RlpWriter.StringSize(balance) + (2 * (1 + Hash32.Size)));
        writer.WriteUInt64(Nonce);
        writer.WriteString(balance);
        writer.WriteString(StorageRoot.Bytes);
        writer.WriteString(CodeHash.Bytes);
        return writer.Written;
    }
}
