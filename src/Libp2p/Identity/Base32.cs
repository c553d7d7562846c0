namespace OpSync.Libp2p.Identity;

/// <summary>RFC 4648 base 32 in lower case without padding: multibase prefix <c>b</c>.</summary>
internal static class Base32
{
    private const string Alphabet = "abcdefghijklmnopqrstuvwxyz234567";

    /// <summary>
    /// Decodes into <paramref name="target"/>; false for another digit, bits left over that are not zero, or no room.
    /// </summary>
    public static bool TryDecode(ReadOnlySpan<char> text, Span<byte> target, out int written)
    {
        written = 0;
        int bits = 0;
        int held = 0;
        foreach (char c in text)
        {
            int digit = Alphabet.IndexOf(c, StringComparison.Ordinal);
            if (digit < 0) return false;
            held = (held << 5) | digit;
            bits += 5;
            if (bits < 8) continue;
            if (written == target.Length) return false;
            bits -= 8;
            target[written++] = (byte)(held >> bits);
            held &= (1 << bits) - 1;
        }

        return bits < 5 && held == 0;
    }
}
