using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Secp256k1;

/// <summary>
/// Recovers signers from signatures, as Ethereum requires (SEC 1, section 4.1). For private keys, see <see cref="NodeKey"/>.
/// </summary>
/// <remarks>Uses bitcoin-core's libsecp256k1. Handles only public values and allocates nothing.</remarks>
public static class Secp256k1Ecdsa
{
    /// <summary>Bytes of a signed hash.</summary>
    public const int HashSize = 32;

    /// <summary>Bytes of a recoverable signature: r, s and the recovery id.</summary>
    public const int SignatureSize = 65;

    /// <summary>Bytes of an uncompressed public key: 04, x and y. SEC 1, section 2.3.3.</summary>
    public const int PublicKeySize = 65;

    /// <summary>Recovers the public key from a signature. SEC 1, section 4.1.6.</summary>
    /// <param name="hash">The signed 32-byte hash.</param>
    /// <param name="signature">
    /// 65 bytes: r, s and a recovery ID of 0 or 1. Rejects 27 and 28, and also 2 and 3, which denote an r that no honest signer
    /// produces. Accepts a high s.
    /// </param>
    /// <param name="publicKey">Receives <see cref="PublicKeySize"/> bytes.</param>
    /// <returns>False if a length is wrong or the signature is invalid; the target is then unchanged.</returns>
    /// <exception cref="ArgumentException">The target is too small.</exception>
    public static bool TryRecover(ReadOnlySpan<byte> hash, ReadOnlySpan<byte> signature, Span<byte> publicKey)
    {
        ThrowIfTooSmall(publicKey);
        if (hash.Length != HashSize || signature.Length != SignatureSize || signature[64] > 1) return false;
        Span<byte> point = stackalloc byte[Libsecp256k1.PointSize];
        if (!Libsecp256k1.TryRecover(point, hash, signature, signature[64])) return false;
        Libsecp256k1.WriteUncompressed(publicKey, point);
        return true;
    }

    /// <summary>As <see cref="TryRecover"/>, for callers that know the signer by its address.</summary>
    public static bool TryRecoverAddress(ReadOnlySpan<byte> hash, ReadOnlySpan<byte> signature, out Address address)
    {
        Span<byte> publicKey = stackalloc byte[PublicKeySize];
        bool recovered = TryRecover(hash, signature, publicKey);
        address = recovered ? AddressOf(publicKey) : default;
        return recovered;
    }

    /// <summary>The account address of a key: the last 20 bytes of the Keccak-256 hash of x and y. Yellow paper, appendix F.
    /// </summary>
    /// <param name="publicKey">65 bytes, taken as they are.</param>
    /// <exception cref="ArgumentException">Another length.</exception>
    public static Address AddressOf(ReadOnlySpan<byte> publicKey)
    {
        if (publicKey.Length != PublicKeySize)
            throw new ArgumentException($"A key has {PublicKeySize} bytes.", nameof(publicKey));
        Hash32 hash = Keccak256.Hash(publicKey[1..]);
        return new Address(hash.Bytes[(Hash32.Size - Address.Size)..]);
    }

    private static void ThrowIfTooSmall(Span<byte> publicKey)
    {
        if (publicKey.Length < PublicKeySize)
            throw new ArgumentException($"A key needs {PublicKeySize} bytes.", nameof(publicKey));
    }
}
