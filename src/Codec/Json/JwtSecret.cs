using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Json;

/// <summary>A JWT secret shared by two processes. It has no string form, so it cannot leak into logs.</summary>
public sealed class JwtSecret
{
    /// <summary>Size in bytes.</summary>
    public const int Size = 32;

    private readonly byte[] _bytes;
    private volatile Authorization? _latest;

    /// <summary>A secret of <see cref="Size"/> bytes.</summary>
    public JwtSecret(ReadOnlySpan<byte> bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(bytes.Length, Size);
        _bytes = bytes.ToArray();
    }

    /// <summary>The secret itself.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Reads 64 hex digits, as execution clients and op-node keep them.</summary>
    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out JwtSecret? secret)
    {
        Span<byte> bytes = stackalloc byte[Size];
        secret = Hex.TryDecodeExact(text, bytes) ? new JwtSecret(bytes) : null;
        return secret is not null;
    }

    /// <summary>Returns an Authorization header value with a token issued now. All tokens of one second are equal.</summary>
    public string AuthorizeAt(DateTimeOffset now)
    {
        long second = now.ToUnixTimeSeconds();
        if (_latest is { } latest && latest.Second == second) return latest.Value;
        string value = "Bearer " + JsonWebToken.Create(this, now);
        _latest = new Authorization(second, value);
        return value;
    }

    private sealed record Authorization(long Second, string Value);
}
