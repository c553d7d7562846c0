using System.Security.Cryptography;

namespace OpSync.Libp2p.Crypto;

/// <summary>Ed25519 (RFC 8032), by libsodium. Private keys are seeds, as libp2p stores them.</summary>
internal static class Ed25519
{
    /// <summary>Size of seeds and public keys in bytes.</summary>
    public const int KeySize = 32;

    public const int SignatureSize = 64;

    public static void PublicKey(ReadOnlySpan<byte> seed, Span<byte> publicKey)
    {
        Span<byte> expanded = stackalloc byte[Geralt.Ed25519.PrivateKeySize];
        Geralt.Ed25519.GenerateKeyPair(publicKey, expanded, seed);
        CryptographicOperations.ZeroMemory(expanded);
    }

    public static void Sign(ReadOnlySpan<byte> seed, ReadOnlySpan<byte> message, Span<byte> signature)
    {
        Span<byte> publicKey = stackalloc byte[KeySize];
        Span<byte> expanded = stackalloc byte[Geralt.Ed25519.PrivateKeySize];
        Geralt.Ed25519.GenerateKeyPair(publicKey, expanded, seed);
        Geralt.Ed25519.Sign(signature, message, expanded);
        CryptographicOperations.ZeroMemory(expanded);
    }

    /// <summary>Whether the signature is good; false too for a key or signature of another size.</summary>
    public static bool Verify(ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> message, ReadOnlySpan<byte> signature) =>
        publicKey.Length == KeySize && signature.Length == SignatureSize
        && Geralt.Ed25519.Verify(signature, message, publicKey);
}
