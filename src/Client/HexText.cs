namespace OpSync.Client;

/// <summary>Validates hashes and addresses, and converts them to lowercase, so that they compare as strings.</summary>
internal static class HexText
{
    /// <summary>Returns a hash or a topic in lowercase, or null if the text is not one.</summary>
    public static string? NormalizeHash(string text) => Normalize(text, digitCount: 64);

    /// <summary>Returns an address in lowercase, or null if the text is not one.</summary>
    public static string? NormalizeAddress(string text) => Normalize(text, digitCount: 40);

    private static string? Normalize(string text, int digitCount) =>
        text is ['0', 'x', .. var digits] && digits.Length == digitCount && digits.All(char.IsAsciiHexDigit)
            ? text.ToLowerInvariant()
            : null;
}
