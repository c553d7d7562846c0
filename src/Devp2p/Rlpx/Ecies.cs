using System.Security.Cryptography;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Crypto;

namespace OpSync.Devp2p.Rlpx;

/// <summary>Encrypts to a public key, as the handshake of RLPx does (devp2p rlpx.md, "ECIES Encryption").</summary>
/// <remarks><code>
/// 04 x y of a one-time key (65) | IV (16) | AES-128-CTR of the content | HMAC-SHA256 over IV, content and the given data (32)
/// </code></remarks>
internal static class Ecies
{
    public const int Overhead = ContentAt + TagSize;

    public const int ContentAt = IvAt + AesCtr.BlockSize;

    private const int IvAt = NodePublicKey.UncompressedSize;
    private const int TagSize = 32;
    private const int SecretSize = 32;
    private const int KeySize = 16;

    /// <summary>Encrypts the content in place.</summary>
    /// <param name="message">Content at <see cref="ContentAt"/>, followed by space for the tag.</param>
    /// <param name="authenticated">Additional authenticated data that is not part of the message.</param>
    public static void Encrypt(Span<byte> message, NodePublicKey receiver, ReadOnlySpan<byte> authenticated)
    {
        using NodeKey ephemeral = NodeKey.Create();
        ephemeral.PublicKey.Uncompressed.CopyTo(message);
        RandomNumberGenerator.Fill(message[IvAt..ContentAt]);
        Span<byte> keys = stackalloc byte[SecretSize];
        DeriveKeys(ephemeral, receiver, keys);
        Cipher(message, keys);
        Tag(message, keys, authenticated, message[^TagSize..]);
        CryptographicOperations.ZeroMemory(keys);
    }

    /// <summary>Decrypts the content in place.</summary>
    /// <returns>False if the message was encrypted to another key or tampered with.</returns>
    public static bool TryDecrypt(
        Span<byte> message, NodeKey key, ReadOnlySpan<byte> authenticated, out ReadOnlySpan<byte> content)
    {
        content = default;
        if (message.Length < Overhead || !NodePublicKey.TryRead(message[..IvAt], out NodePublicKey? ephemeral)) return false;
        Span<byte> keys = stackalloc byte[SecretSize];
        Span<byte> tag = stackalloc byte[TagSize];
        DeriveKeys(key, ephemeral, keys);
        Tag(message, keys, authenticated, tag);
        bool isGood = CryptographicOperations.FixedTimeEquals(tag, message[^TagSize..]);
        if (isGood)
        {
            Cipher(message, keys);
            content = message[ContentAt..^TagSize];
        }

        CryptographicOperations.ZeroMemory(keys);
        return isGood;
    }

    /// <summary>One round of the key derivation of NIST SP 800-56: SHA-256 over a counter and the shared secret.</summary>
    private static void DeriveKeys(NodeKey own, NodePublicKey other, Span<byte> keys)
    {
        Span<byte> input = stackalloc byte[sizeof(uint) + SecretSize];
        input.Clear();
        input[sizeof(uint) - 1] = 1;
        own.AgreeOnX(other, input[sizeof(uint)..]);
        SHA256.HashData(input, keys);
        CryptographicOperations.ZeroMemory(input);
    }

    private static void Cipher(Span<byte> message, ReadOnlySpan<byte> keys)
    {
        using AesCtr cipher = new(keys[..KeySize], message[IvAt..ContentAt]);
        cipher.Apply(message[ContentAt..^TagSize]);
    }

    private static void Tag(ReadOnlySpan<byte> message, ReadOnlySpan<byte> keys, ReadOnlySpan<byte> authenticated, Span<byte> tag)
    {
        // The MAC key is the hash of the second half of the derived key material.
        Span<byte> key = stackalloc byte[SecretSize];
        SHA256.HashData(keys[KeySize..], key);
        using IncrementalHash mac = IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, key);
        mac.AppendData(message[IvAt..^TagSize]);
        mac.AppendData(authenticated);
        mac.GetHashAndReset(tag);
        CryptographicOperations.ZeroMemory(key);
    }
}
