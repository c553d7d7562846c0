using System.Buffers.Binary;
using System.Security.Cryptography;
using OpSync.Devp2p.Crypto;
using OpSync.Devp2p.Discovery.Wire;

namespace OpSync.Devp2p.Discovery.Sessions;

/// <summary>The keys shared with a node. Not thread-safe.</summary>
/// <remarks>When both sides begin a handshake at the same time, each takes the other's keys as the newest. So a session still
/// reads what comes under the keys before.</remarks>
internal sealed class Session(SessionKey key, ReadOnlySpan<byte> sendingKey, ReadOnlySpan<byte> receivingKey) : IDisposable
{
    private readonly AesGcm _sending = new(sendingKey, Packet.TagSize), _receiving = new(receivingKey, Packet.TagSize);
    private readonly AesCtr _mask = Packet.CreateMask(key.Node);
    private AesGcm? _previousReceiving;
    private uint _sent;

    public SessionKey Key => key;

    /// <summary>Takes over the place of an older session with the same node, which must not be used any more.</summary>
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

    /// <summary>Makes a packet of its readable head and a message.</summary>
    public byte[] Seal(ReadOnlySpan<byte> head, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> message)
    {
        byte[] packet = [.. head, .. message, .. new byte[Packet.TagSize]];
        _sending.Encrypt(nonce, message, packet.AsSpan(head.Length, message.Length), packet.AsSpan(^Packet.TagSize..), head);
        Packet.Mask(packet.AsSpan(0, head.Length), _mask);
        return packet;
    }

    /// <summary>Decrypts the message of a packet; null where it was written under other keys, or changed on its way.</summary>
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
        ReadOnlySpan<byte> cipher = packet.Message[..^Packet.TagSize], tag = packet.Message[^Packet.TagSize..];
        byte[] message = new byte[cipher.Length];
        try
        {
            key.Decrypt(packet.Nonce, cipher, tag, message, packet.Head);
            return message;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;   // .NET has no other way to say so
        }
    }
}
