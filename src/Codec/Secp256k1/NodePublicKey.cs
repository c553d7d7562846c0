using System.Diagnostics.CodeAnalysis;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Secp256k1;

/// <summary>The public key that names a node: a point of the curve secp256k1. Safe for any thread.</summary>
public sealed class NodePublicKey : IEquatable<NodePublicKey>
{
    /// <summary>Bytes of the key as x and y, the form of enode URLs and of RLPx.</summary>
    public const int PointSize = 64;

    /// <summary>Bytes of the key as 04, x and y.</summary>
    public const int UncompressedSize = 65;

    /// <summary>Bytes of the key as 02 or 03, and x: the form of node records.</summary>
    public const int CompressedSize = 33;

    /// <summary>Bytes of a signature: r and s.</summary>
    public const int SignatureSize = 64;

    private readonly byte[] _uncompressed = new byte[UncompressedSize];
    private readonly byte[] _nativeForm;

    /// <summary>A key from a point in the library's form, which the key keeps.</summary>
    internal NodePublicKey(byte[] nativeForm)
    {
        _nativeForm = nativeForm;
        Libsecp256k1.WriteUncompressed(_uncompressed, nativeForm);
        Id = Keccak256.Hash(Point);
    }

    /// <summary>The node id: the Keccak-256 hash of x and y.</summary>
    public Hash32 Id { get; }

    /// <summary>x and y.</summary>
    public ReadOnlySpan<byte> Point => _uncompressed.AsSpan(1);

    /// <summary>04, x and y.</summary>
    public ReadOnlySpan<byte> Uncompressed => _uncompressed;

    internal ReadOnlySpan<byte> NativeForm => _nativeForm;

    /// <summary>Reads a key in any of its forms: 33, 64 or 65 bytes.</summary>
    public static bool TryRead(scoped ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out NodePublicKey? key)
    {
        key = null;
        Span<byte> uncompressed = stackalloc byte[UncompressedSize];
        if (bytes.Length == PointSize)
        {
            uncompressed[0] = 4;
            bytes.CopyTo(uncompressed[1..]);
            bytes = uncompressed;
        }

        // Reject the hybrid formats 06 and 07, which the library would accept but no peer uses.
        bool isKnownForm = bytes.Length switch
        {
            CompressedSize => bytes[0] is 2 or 3,
            UncompressedSize => bytes[0] == 4,
            _ => false,
        };
        byte[] nativeForm = new byte[Libsecp256k1.PointSize];
        if (!isKnownForm || !Libsecp256k1.TryParsePoint(nativeForm, bytes)) return false;
        key = new NodePublicKey(nativeForm);
        return true;
    }

    /// <summary>The key that made a recoverable signature.</summary>
    public static bool TryRecover(
        ReadOnlySpan<byte> hash, ReadOnlySpan<byte> signature, [NotNullWhen(true)] out NodePublicKey? key)
    {
        key = null;
        Span<byte> uncompressed = stackalloc byte[UncompressedSize];
        return Secp256k1Ecdsa.TryRecover(hash, signature, uncompressed) && TryRead(uncompressed, out key);
    }

    /// <summary>Writes 02 or 03, and x.</summary>
    public void WriteCompressed(Span<byte> target)
    {
        target[0] = (byte)(2 + (_uncompressed[^1] & 1));
        _uncompressed.AsSpan(1, CompressedSize - 1).CopyTo(target[1..]);
    }

    /// <summary>Whether the key signed a hash. A signature with a high s is refused, as geth does.</summary>
    public bool Verify(ReadOnlySpan<byte> hash, ReadOnlySpan<byte> signature) =>
        hash.Length == Hash32.Size && signature.Length == SignatureSize && Libsecp256k1.Verify(_nativeForm, hash, signature);

    /// <summary>The same for a signature in DER, as libp2p has it: with a low or a high s.</summary>
    public bool VerifyDer(ReadOnlySpan<byte> hash, ReadOnlySpan<byte> signature) =>
        hash.Length == Hash32.Size && Libsecp256k1.VerifyDer(_nativeForm, hash, signature);

    /// <inheritdoc/>
    public bool Equals(NodePublicKey? other) => other is not null && Point.SequenceEqual(other.Point);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as NodePublicKey);

    /// <inheritdoc/>
    public override int GetHashCode() => Id.GetHashCode();

    /// <summary>The 128 hex digits of an enode URL.</summary>
    public override string ToString() => Convert.ToHexStringLower(Point);
}
