using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace OpSync.Codec.Json;

/// <summary>
/// Engine API JWTs: HS256, issued within one minute of the current time (execution-apis, authentication), and within the optional
/// <c>exp</c> and <c>nbf</c> claims (RFC 7519, sections 4.1.4 and 4.1.5).
/// </summary>
public static class JsonWebToken
{
    /// <summary>Distance of <c>iat</c> from the clock, either way.</summary>
    public static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(60);

    /// <summary>Allowed clock skew for <c>nbf</c>. None is allowed for <c>exp</c>.</summary>
    public static readonly TimeSpan SkewMax = TimeSpan.FromSeconds(5);

    private static readonly SearchValues<char> Alphabet = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_");

    /// <summary>Checks signature first, then header and time.</summary>
    public static bool IsValid(string text, JwtSecret secret, DateTimeOffset now) => IsValid(text, secret, now, out _);

    /// <summary>Checks a token, and returns the time of its <c>exp</c> claim, or null if it has none.</summary>
    public static bool IsValid(string text, JwtSecret secret, DateTimeOffset now, out DateTimeOffset? expires)
    {
        expires = null;
        int first = text.IndexOf('.', StringComparison.Ordinal);
        int second = text.LastIndexOf('.');
        if (first <= 0 || second <= first) return false;
        Span<byte> given = stackalloc byte[HMACSHA256.HashSizeInBytes];
        Span<byte> expected = stackalloc byte[HMACSHA256.HashSizeInBytes];
        ReadOnlySpan<char> signature = text.AsSpan(second + 1);
        if (!TryDecode(signature, given, out int length) || length != given.Length) return false;
        HMACSHA256.HashData(secret.Bytes, Encoding.ASCII.GetBytes(text, 0, second), expected);
        if (!CryptographicOperations.FixedTimeEquals(given, expected)) return false;
        if (!IsValidHeader(text.AsSpan(0, first))) return false;
        ReadOnlySpan<char> claims = text.AsSpan(first + 1, second - first - 1);
        if (!HasValidTimes(claims, (now - DateTimeOffset.UnixEpoch).TotalSeconds, out double? exp)) return false;
        if (exp < DateTimeOffset.MaxValue.ToUnixTimeSeconds()) expires = DateTimeOffset.UnixEpoch.AddSeconds(exp.Value);
        return true;
    }

    /// <summary>A token issued now.</summary>
    public static string Create(JwtSecret secret, DateTimeOffset now)
    {
        string text = Base64Url.EncodeToString("""{"alg":"HS256","typ":"JWT"}"""u8) + "."
            + Base64Url.EncodeToString(Encoding.ASCII.GetBytes($$"""{"iat":{{now.ToUnixTimeSeconds()}}}"""));
        return text + "." + Base64Url.EncodeToString(HMACSHA256.HashData(secret.Bytes, Encoding.ASCII.GetBytes(text)));
    }

    /// <summary>
    /// Validates the header. Rejects critical extensions ("crit", RFC 7515, section 4.1.11), since none is supported.
    /// </summary>
    private static bool IsValidHeader(ReadOnlySpan<char> part)
    {
        using JsonDocument? document = Decode(part);
        return document is not null && document.RootElement.TryGetProperty("alg", out JsonElement value)
            && value.ValueKind == JsonValueKind.String && value.ValueEquals("HS256"u8)
            && !document.RootElement.TryGetProperty("crit", out _);
    }

    private static bool HasValidTimes(ReadOnlySpan<char> part, double now, out double? expires)
    {
        expires = null;
        using JsonDocument? document = Decode(part);
        return document is not null
            && TryReadTime(document.RootElement, "iat", out double? issued) && issued is { } iat
            && Math.Abs(now - iat) <= AgeMax.TotalSeconds
            && TryReadTime(document.RootElement, "exp", out expires) && (expires is not { } exp || now < exp)
            && TryReadTime(document.RootElement, "nbf", out double? begins)
            && (begins is not { } nbf || now >= nbf - SkewMax.TotalSeconds);
    }

    /// <summary>Reads seconds since 1970, fractions allowed; null where the claim is absent. False for what is no such
    /// number.</summary>
    private static bool TryReadTime(JsonElement claims, string name, out double? seconds)
    {
        seconds = null;
        if (!claims.TryGetProperty(name, out JsonElement value)) return true;
        if (value.ValueKind != JsonValueKind.Number || !value.TryGetDouble(out double read) || !double.IsFinite(read))
            return false;
        seconds = read;
        return true;
    }

    private static JsonDocument? Decode(ReadOnlySpan<char> part)
    {
        byte[] json = new byte[Base64Url.GetMaxDecodedLength(part.Length)];
        if (!TryDecode(part, json, out int length)) return null;
        try
        {
            JsonDocument document = JsonDocument.Parse(json.AsMemory(0, length), new JsonDocumentOptions { MaxDepth = 4 });
            if (document.RootElement.ValueKind == JsonValueKind.Object) return document;
            document.Dispose();
            return null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>
    /// Decodes strict base64url. The library's Try method throws on invalid characters and accepts padding and whitespace, which
    /// RFC 7515 forbids.
    /// </summary>
    private static bool TryDecode(ReadOnlySpan<char> text, Span<byte> target, out int length)
    {
        length = 0;
        return !text.ContainsAnyExcept(Alphabet) && Base64Url.IsValid(text)
            && Base64Url.TryDecodeFromChars(text, target, out length);
    }
}
