using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Json;

/// <summary>A JWT secret shared by two processes. It has no string form, so it cannot leak into logs.</summary>
public sealed class JwtSecret
{
    /// <summary>Size in bytes.</summary>
    public const int Size = 32;

    private readonly byte[] _bytes;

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
}
