using System.Buffers.Binary;
using System.Security.Cryptography;
using OpSync.Devp2p.Crypto;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>The session keys shared with a node. Not thread-safe.</summary>
/// <remarks>
/// If both sides start a handshake simultaneously, each treats the other's keys as the latest. A session therefore also decrypts
/// with the previous keys.
/// </remarks>
internal sealed class Session(SessionKey key, ReadOnlySpan<byte> sendingKey, ReadOnlySpan<byte> receivingKey) : IDisposable
{
    private readonly AesGcm _sending = new(sendingKey, Packet.TagSize);
    private readonly AesGcm _receiving = new(receivingKey, Packet.TagSize);
    private readonly AesCtr _mask = Packet.CreateMask(key.Node);
    private AesGcm? _previousReceiving;
    private uint _sent;

    public SessionKey Key => key;

    /// <summary>Replaces an older session with the same node. The older session must not be used afterward.</summary>
    public void Replace(Session older)
    {
        _previousReceiving = older._receiving;
        older._previousReceiving?.Dispose();
        older._sending.Dispose();
        older._mask.Dispose();
    }

    /// <summary>A nonce that was never used with these keys: a count, and random bytes.</summary>
    public byte[] NextNonce(RandomNumberGenerator random)
    {
        byte[] nonce = new byte[Packet.NonceSize];
        BinaryPrimitives.WriteUInt32BigEndian(nonce, _sent++);
        random.GetBytes(nonce.AsSpan(sizeof(uint)));
        return nonce;
    }

    /// <summary>Builds an encrypted packet from an unmasked header and a message.</summary>
    public byte[] Seal(ReadOnlySpan<byte> head, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> message)
    {
        byte[] packet = [.. head, .. message, .. new byte[Packet.TagSize]];
        _sending.Encrypt(nonce, message, packet.AsSpan(head.Length, message.Length), packet.AsSpan(^Packet.TagSize..), head);
        Packet.Mask(packet.AsSpan(0, head.Length), _mask);
        return packet;
    }

    /// <summary>Decrypts a packet's message. Returns null if it uses other keys or was tampered with.</summary>
    public byte[]? Open(Packet packet) =>
        Decrypt(_receiving, packet) ?? (_previousReceiving is null ? null : Decrypt(_previousReceiving, packet));

    public void Dispose()
    {
        _sending.Dispose();
        _receiving.Dispose();
        _mask.Dispose();
        _previousReceiving?.Dispose();
    }

    private static byte[]? Decrypt(AesGcm key, Packet packet)
    {
        ReadOnlySpan<byte> cipher = packet.Message[..^Packet.TagSize];
        ReadOnlySpan<byte> tag = packet.Message[^Packet.TagSize..];
        byte[] message = new byte[cipher.Length];
        try
        {
            key.Decrypt(packet.Nonce, cipher, tag, message, packet.Head);
            return message;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;   // .NET reports a tag mismatch only by exception
        }
    }
}
