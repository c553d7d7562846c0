using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Crypto;

namespace OpSync.Devp2p.Rlpx;

/// <summary>One side of an RLPx handshake, without I/O. Single use.</summary>
/// <remarks>
/// <code>
/// initiator                                                  recipient
///    | -- auth: ephemeral-key signature, static key, nonce ---> |
///    | &lt;---------------- ack: ephemeral key, nonce ------------ |
/// </code>
/// The frame secrets derive from both ephemeral keys. The initiator proves its identity by signing a secret derived from both
/// static keys; the recipient proves its identity by decrypting auth.
/// </remarks>
internal sealed class HandshakeCore(NodeKey key, NodeKey ephemeralKey, Hash32 nonce)
{
    public static HandshakeCore Create(NodeKey key, NodeKey ephemeralKey) =>
        new(key, ephemeralKey, new Hash32(RandomNumberGenerator.GetBytes(Hash32.Size)));

    /// <summary>The initiator's first step.</summary>
    public byte[] WriteAuth(NodePublicKey remote)
    {
        Span<byte> signed = stackalloc byte[Hash32.Size];
        Span<byte> signature = stackalloc byte[NodeKey.RecoverableSize];
        SignedHash(remote, nonce, signed);
        ephemeralKey.Sign(signed, signature);
        return HandshakeMessage.Write(signature, key.PublicKey, nonce, remote);
    }

    /// <summary>The recipient's only step.</summary>
    /// <param name="remote">The initiator's authenticated key.</param>
    public bool TryRespond(
        ReadOnlySpan<byte> auth, [NotNullWhen(true)] out NodePublicKey? remote, [NotNullWhen(true)] out byte[]? ack,
        [NotNullWhen(true)] out FrameCodec? codec)
    {
        remote = null;
        ack = null;
        codec = null;
        if (!HandshakeMessage.TryOpen(auth, key, out RlpReader fields)) return false;
        if (!fields.TryReadString(out ReadOnlySpan<byte> signature) || signature.Length != NodeKey.RecoverableSize) return false;
        if (!TryReadKey(ref fields, out NodePublicKey? initiator)) return false;
        if (!TryReadNonce(ref fields, out Hash32 remoteNonce)) return false;

        Span<byte> signed = stackalloc byte[Hash32.Size];
        SignedHash(initiator, remoteNonce, signed);
        if (!NodePublicKey.TryRecover(signed, signature, out NodePublicKey? remoteEphemeralKey)) return false;
        remote = initiator;
        ack = HandshakeMessage.Write([], ephemeralKey.PublicKey, nonce, initiator);
        codec = Derive(remoteEphemeralKey, remoteNonce, auth, ack, isInitiator: false);
        return true;
    }

    /// <summary>The initiator's second step.</summary>
    public bool TryFinish(ReadOnlySpan<byte> auth, ReadOnlySpan<byte> ack, [NotNullWhen(true)] out FrameCodec? codec)
    {
        codec = null;
        if (!HandshakeMessage.TryOpen(ack, key, out RlpReader fields)) return false;
        if (!TryReadKey(ref fields, out NodePublicKey? remoteEphemeralKey)) return false;
        if (!TryReadNonce(ref fields, out Hash32 remoteNonce)) return false;
        codec = Derive(remoteEphemeralKey, remoteNonce, auth, ack, isInitiator: true);
        return true;
    }

    /// <summary>Makes the secrets of the frames, and the states that begin with the messages of the handshake.</summary>
    internal FrameCodec Derive(
        NodePublicKey remoteEphemeralKey, Hash32 remoteNonce, ReadOnlySpan<byte> auth, ReadOnlySpan<byte> ack, bool isInitiator)
    {
        (Hash32 initiatorNonce, Hash32 listenerNonce) = isInitiator ? (nonce, remoteNonce) : (remoteNonce, nonce);

        // Each secret is the hash of the agreed one and of the one made before it.
        Span<byte> pair = stackalloc byte[2 * Hash32.Size];
        Span<byte> last = pair[Hash32.Size..];
        listenerNonce.CopyTo(pair);
        initiatorNonce.CopyTo(last);
        Hash32 nonces = Keccak256.Hash(pair);
        ephemeralKey.AgreeOnX(remoteEphemeralKey, pair);
        nonces.CopyTo(last);
        Keccak256.Hash(pair).CopyTo(last);
        Hash32 cipherSecret = Keccak256.Hash(pair);
        cipherSecret.CopyTo(last);
        Hash32 macSecret = Keccak256.Hash(pair);
        CryptographicOperations.ZeroMemory(pair);

        FrameMac fromInitiator = Begin(macSecret, listenerNonce, auth);
        FrameMac fromListener = Begin(macSecret, initiatorNonce, ack);
        AesCtr send = new(cipherSecret.Bytes);
        AesCtr receive = new(cipherSecret.Bytes);
        return isInitiator
            ? new FrameCodec(send, fromInitiator, receive, fromListener)
            : new FrameCodec(send, fromListener, receive, fromInitiator);
    }

    private static FrameMac Begin(Hash32 macSecret, Hash32 receiverNonce, ReadOnlySpan<byte> message)
    {
        Span<byte> start = stackalloc byte[Hash32.Size];
        Xor(macSecret, receiverNonce, start);
        FrameMac mac = new(macSecret);
        mac.Append(start);
        mac.Append(message);
        return mac;
    }

    private static bool TryReadKey(ref RlpReader fields, [NotNullWhen(true)] out NodePublicKey? key)
    {
        key = null;
        return fields.TryReadString(out ReadOnlySpan<byte> point) && point.Length == NodePublicKey.PointSize
            && NodePublicKey.TryRead(point, out key);
    }

    private static bool TryReadNonce(ref RlpReader fields, out Hash32 nonce)
    {
        nonce = default;
        if (!fields.TryReadString(out ReadOnlySpan<byte> bytes) || bytes.Length != Hash32.Size) return false;
        nonce = new Hash32(bytes);
        return true;
    }

    /// <summary>Computes what the initiator's ephemeral key signs: the static shared secret XOR the initiator's nonce.</summary>
    private void SignedHash(NodePublicKey remote, Hash32 initiatorNonce, Span<byte> hash)
    {
        Span<byte> shared = stackalloc byte[Hash32.Size];
        key.AgreeOnX(remote, shared);
        Xor(new Hash32(shared), initiatorNonce, hash);
        CryptographicOperations.ZeroMemory(shared);
    }

    private static void Xor(Hash32 left, Hash32 right, Span<byte> target)
    {
        for (int i = 0; i < Hash32.Size; i++) target[i] = (byte)(left.Bytes[i] ^ right.Bytes[i]);
    }
}
