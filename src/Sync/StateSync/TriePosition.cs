namespace OpSync.Sync.StateSync;

/// <summary>Where a node hangs in the state: what is below it, how urgent it is, and how much of the state it stands
/// for.</summary>
/// <param name="IsStorage">True in the storage of an account, false among the accounts.</param>
/// <param name="Depth">Nibbles above it in its trie.</param>
/// <param name="Path">The first nibbles of its path from the state root, from the highest bits down.</param>
/// <param name="Share">Part of the state below it, as if all keys were equally full. Hashed keys nearly are.</param>
internal readonly record struct TriePosition(bool IsStorage, byte Depth, ulong Path, double Share)
{
    /// <summary>Nibbles that <see cref="Path"/> holds. Six of an account, and eight of a slot in it.</summary>
    private const int PathMax = 14;
    private const int AccountPathMax = 6;
    private const byte CodeDepth = 0x7f;

    public static TriePosition Root => new(false, 0, 0, 1);

    /// <summary>Smaller is more urgent: the deepest first, since that is what lets nodes above it go, and then from left to
    /// right.</summary>
    public ulong Priority => ((ulong)(byte)~((IsStorage ? 0x80 : 0) | Depth) << 56) | (Path >> 8);

    /// <summary>The place of a child.</summary>
    public TriePosition Below(int nibble, double share) =>
        this with { Depth = (byte)(Depth + 1), Path = Path | At(nibble), Share = share };

    /// <summary>The place of the storage of an account that ends here.</summary>
    public TriePosition Storage() => new(true, 0, Path & ~(ulong.MaxValue >> (4 * AccountPathMax)), Share);

    /// <summary>The place of its code. Nothing is below code, so that it counts as the deepest.</summary>
    public TriePosition Code() => new(true, CodeDepth, Path, 0);

    private ulong At(int nibble)
    {
        int position = (IsStorage ? AccountPathMax : 0) + Depth;
        return position < PathMax ? (ulong)nibble << (60 - (4 * position)) : 0;
    }
}
