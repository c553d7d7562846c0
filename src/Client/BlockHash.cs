namespace OpSync.Client;

/// <summary>Block hashes as text.</summary>
internal static class BlockHash
{
    private const int Digits = 64;

    /// <summary>Returns a hash in lowercase, so that hashes compare as strings, or null if the text is not a hash.</summary>
    public static string? Normalize(string text) =>
        text is ['0', 'x', .. { Length: Digits } digits] && digits.All(char.IsAsciiHexDigit) ? text.ToLowerInvariant() : null;
}
