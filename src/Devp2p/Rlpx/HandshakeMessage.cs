using System.Buffers.Binary;
using System.Security.Cryptography;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;

namespace OpSync.Devp2p.Rlpx;

/// <summary>The two messages of the handshake: their size (2 bytes), and an encrypted RLP list with padding behind it
/// (EIP-8).</summary>
internal static class HandshakeMessage
{
    public const int HeadSize = 2;

    /// <summary>Bytes behind the size at most; other clients take no more either.</summary>
    public const int BodySizeMax = 2_048;

    /// <summary>Bytes behind the size at least: no list is shorter than what encryption adds.</summary>
    public const int BodySizeMin = Ecies.Overhead + 1;

    private const int PaddingMin = 100;
    private const int PaddingMax = 199;
    private const int Version = 4;

    /// <summary>Builds an encrypted handshake message.</summary>
    /// <param name="signature">Signature by the initiator's ephemeral key; empty for the recipient.</param>
    public static byte[] Write(ReadOnlySpan<byte> signature, NodePublicKey key, Hash32 nonce, NodePublicKey receiver)
    {
        byte[] signed = signature.IsEmpty ? [] : RlpItem.Of(signature);
        return Seal(
            RlpItem.ListOf([.. signed, .. RlpItem.Of(key.Point), .. RlpItem.Of(nonce.Bytes), .. RlpItem.Of(Version)]), receiver);
    }

    /// <summary>Decrypts a message. Ignores the version, extra list items and padding (EIP-8).</summary>
    /// <param name="message">The whole message. A copy is decrypted, because the original bytes seed the frame MACs.</param>
    public static bool TryOpen(ReadOnlySpan<byte> message, NodeKey key, out RlpReader fields)
    {
        fields = default;
        byte[] body = message[HeadSize..].ToArray();
        if (!Ecies.TryDecrypt(body, key, message[..HeadSize], out ReadOnlySpan<byte> content)) return false;
        RlpReader reader = new(content);
        return reader.TryReadList(out fields);
    }

    private static byte[] Seal(ReadOnlySpan<byte> list, NodePublicKey receiver)
    {
        // A fixed length would identify the message to an observer, and a short one could be mistaken for the legacy format.
        int padding = RandomNumberGenerator.GetInt32(PaddingMin, PaddingMax + 1);
        byte[] message = new byte[HeadSize + Ecies.Overhead + list.Length + padding];
        Span<byte> body = message.AsSpan(HeadSize);
        BinaryPrimitives.WriteUInt16BigEndian(message, (ushort)body.Length);
        list.CopyTo(body[Ecies.ContentAt..]);
        RandomNumberGenerator.Fill(body.Slice(Ecies.ContentAt + list.Length, padding));
        Ecies.Encrypt(body, receiver, message.AsSpan(0, HeadSize));
        return message;
    }
}
