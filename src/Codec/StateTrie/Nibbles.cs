namespace OpSync.Codec.StateTrie;

/// <summary>Reads trie keys as sequences of nibbles, high nibble first.</summary>
public static class Nibbles
{
    /// <summary>Number of nibbles in a key. All keys are Keccak-256 hashes.</summary>
    public const int KeyCount = 64;

    /// <summary>The nibble at a position.</summary>
    public static int At(ReadOnlySpan<byte> key, int position) => (key[position >> 1] >> ((~position & 1) << 2)) & 0xf;

    /// <summary>How many nibbles two keys share at their start.</summary>
    public static int CommonPrefix(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        int bytes = left.CommonPrefixLength(right);
        bool halfMore = bytes < left.Length && bytes < right.Length && (left[bytes] ^ right[bytes]) < 0x10;
        return (2 * bytes) + (halfMore ? 1 : 0);
    }
}
