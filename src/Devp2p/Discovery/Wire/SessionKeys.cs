using System.Security.Cryptography;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>
/// Derives the session keys of a handshake (discv5-theory, "Handshake Steps"). The recipient of WHOAREYOU is the initiator.
/// </summary>
internal static class SessionKeys
{
    public const int KeySize = 16;

    /// <param name="own">The initiator's ephemeral key, or the recipient's static one.</param>
    /// <param name="other">The other side's key of that pair.</param>
    /// <param name="keys">Receives the initiator's sending key, then the recipient's. The caller erases them.</param>
    public static void Derive(
        NodeKey own, NodePublicKey other, in Hash32 initiator, in Hash32 recipient, ReadOnlySpan<byte> challenge, Span<byte> keys)
    {
        Span<byte> shared = stackalloc byte[NodePublicKey.CompressedSize];
        own.AgreeOnPoint(other, shared);
        HKDF.DeriveKey(HashAlgorithmName.SHA256, shared, keys, challenge,
            [.. "discovery v5 key agreement"u8, .. initiator.Bytes, .. recipient.Bytes]);
        CryptographicOperations.ZeroMemory(shared);
    }
}
