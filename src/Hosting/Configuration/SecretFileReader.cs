using System.Text;

namespace OpSync.Hosting.Configuration;

/// <summary>Extracts the secrets from a key, token or header file, so that they can be redacted.</summary>
internal static class SecretFileReader
{
    /// <summary>Shorter header values are not credentials, and redacting them would garble messages.</summary>
    private const int LengthMin = 8;

    /// <summary>Returns the last token of each line: a key without its 0x prefix, or a header value without its scheme.</summary>
    public static IEnumerable<Secret> Read(string file)
    {
        // Reading a pipe would consume it.
        if (file.Length == 0 || SpecialFile.Is(file) || !TextFile.TryRead(file, out ReadOnlyMemory<byte> text, out _)) return [];
        return Encoding.UTF8.GetString(text.Span)
            .Split(['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Where(static line => !line.StartsWith("-----", StringComparison.Ordinal))
            .SelectMany(SecretsIn);
    }

    private static IEnumerable<Secret> SecretsIn(string line)
    {
        if (line.Contains("://", StringComparison.Ordinal)) return Secret.In(Secrecy.Url, line);
        string word = line.Split([':', ' '])[^1];
        if (word.Length < LengthMin) return [];
        return [new Secret(word.StartsWith("0x", StringComparison.Ordinal) ? word[2..] : word)];
    }
}
