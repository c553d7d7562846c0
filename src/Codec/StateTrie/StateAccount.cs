using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Trie;

namespace OpSync.Codec.StateTrie;

/// <summary>An account as it stands in the state trie (yellow paper, section 4.1).</summary>
/// <param name="Nonce">Transactions sent, or contracts made.</param>
/// <param name="StorageRoot">Root of its storage.</param>
/// <param name="CodeHash">Keccak-256 of its code.</param>
public readonly record struct StateAccount(ulong Nonce, UInt256 Balance, Hash32 StorageRoot, Hash32 CodeHash)
{
    /// <summary>Bytes of an account at most.</summary>
    public const int SizeMax = 2 + (1 + sizeof(ulong)) + (3 * (1 + Hash32.Size));

    /// <summary>The root of a trie without keys.</summary>
    public static Hash32 EmptyRoot => OrderedTrie.EmptyRoot;

    /// <summary>The hash of no code.</summary>
    public static Hash32 EmptyCodeHash { get; } = Keccak256.Hash([]);

    /// <summary>True if it has storage.</summary>
    public bool HasStorage => StorageRoot != EmptyRoot;

    /// <summary>True if it has code.</summary>
    public bool HasCode => CodeHash != EmptyCodeHash;

    /// <summary>The key under which a store keeps code: its hash with every bit turned.</summary>
    /// <remarks>Nodes stand under their own hash, and a stored node proves that all below it is stored. Anybody can deploy code
    /// that is, byte for byte, a node of somebody's storage. Under one key the code would prove what nobody has
    /// fetched.</remarks>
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

    /// <summary>Writes it as the value of a leaf.</summary>
    /// <param name="target">Room for <see cref="SizeMax"/>.</param>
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
