namespace OpSync.Modules.State.Tries;

/// <summary>
/// A node's position in the state, which determines its kind of subtree, its priority and the fraction of the state that it
/// represents.
/// </summary>
/// <param name="IsStorage">True in a storage trie, false in the account trie.</param>
/// <param name="Depth">Depth in its trie, in nibbles.</param>
/// <param name="Path">The first nibbles of its path from the state root, starting at the highest bits.</param>
/// <param name="Share">Fraction of the state below it, assuming uniformly distributed keys, which hashed keys nearly are.</param>
internal readonly record struct TriePosition(bool IsStorage, byte Depth, ulong Path, double Share)
{
    /// <summary>Nibbles that <see cref="Path"/> holds. Six of an account, and eight of a slot in it.</summary>
    private const int PathMax = 14;
    private const int AccountPathMax = 6;
    private const byte CodeDepth = 0x7f;

    public static TriePosition Root => new(false, 0, 0, 1);

    /// <summary>Lower is more urgent: deepest first, because that completes the ancestors, and then from left to right.</summary>
    public ulong Priority => ((ulong)(byte)~((IsStorage ? 0x80 : 0) | Depth) << 56) | (Path >> 8);

    /// <summary>Returns the position of a child.</summary>
    public TriePosition Below(int nibble, double share) =>
        this with { Depth = (byte)(Depth + 1), Path = Path | At(nibble), Share = share };

    /// <summary>Returns the position of the storage root of the account at this position.</summary>
    public TriePosition Storage() => new(true, 0, Path & ~(ulong.MaxValue >> (4 * AccountPathMax)), Share);

    /// <summary>Returns the position of the account's code. Code has no children, so it counts as the deepest.</summary>
    public TriePosition Code() => new(true, CodeDepth, Path, 0);

    private ulong At(int nibble)
    {
        int position = (IsStorage ? AccountPathMax : 0) + Depth;
        return position < PathMax ? (ulong)nibble << (60 - (4 * position)) : 0;
    }
}
