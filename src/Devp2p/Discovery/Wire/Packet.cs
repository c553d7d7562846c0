using System.Buffers.Binary;
using System.Security.Cryptography;
using OpSync.Codec.Primitives;
using OpSync.Devp2p.Crypto;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>A discv5 packet whose header is readable: views of the datagram (discv5-wire, "Packet Encoding").</summary>
/// <remarks>
/// <code>
/// ┌ IV ┬ protocol id ┬ version ┬ flag ┬ nonce ┬ authdata size ┬ authdata ┬ message, encrypted ┬ tag ┐
/// │ 16 │      6      │    2    │  1   │  12   │       2       │          │                    │ 16  │
///      └── masked with the first half of the receiver's id ──────────────┘
/// </code>
/// Authdata is the sender's id (32). In WHOAREYOU it is an id-nonce (16) and the known seq of the record (8). In a handshake the
/// sender's id is followed by a <see cref="IdentityProof"/> and, if the receiver has none as new, the record.
/// </remarks>
internal readonly ref struct Packet(ReadOnlySpan<byte> bytes, int headSize)
{
    public const int SizeMin = 63;
    public const int SizeMax = 1280;

    /// <summary>Bytes of the nonce.</summary>
    public const int NonceSize = 12;

    /// <summary>Bytes of the tag that follows each message.</summary>
    public const int TagSize = 16;

    /// <summary>Bytes in front of authdata.</summary>
    public const int FixedSize = IvSize + HeaderSize;

    /// <summary>Bytes of authdata in WHOAREYOU: its id-nonce and the seq of the record.</summary>
    public const int ChallengeSize = IdNonceSize + sizeof(ulong);

    /// <summary>Bytes of the random number that WHOAREYOU has signed.</summary>
    public const int IdNonceSize = 16;

    public const int ProtocolIdSize = 6;

    private const int IvSize = AesCtr.BlockSize;
    private const int HeaderSize = 23;
    private const int FlagOffset = IvSize + 8;
    private const int NonceOffset = FlagOffset + 1;
    private const int AuthSizeOffset = NonceOffset + NonceSize;
    private const ushort Version = 1;

    private readonly ReadOnlySpan<byte> _bytes = bytes;

    public PacketFlag Flag => (PacketFlag)_bytes[FlagOffset];

    /// <summary>The nonce. WHOAREYOU echoes the nonce of the packet that triggered it.</summary>
    public ReadOnlySpan<byte> Nonce => _bytes.Slice(NonceOffset, NonceSize);

    /// <summary>The data that depends on the kind.</summary>
    public ReadOnlySpan<byte> AuthData => _bytes[FixedSize..headSize];

    /// <summary>IV, header and authdata: what the message's tag covers besides, and what a handshake refers to.</summary>
    public ReadOnlySpan<byte> Head => _bytes[..headSize];

    /// <summary>The encrypted message and its tag.</summary>
    public ReadOnlySpan<byte> Message => _bytes[headSize..];

    /// <summary>Unmasks the header in place and checks it.</summary>
    /// <param name="datagram">As received; stays in use by the packet.</param>
    /// <param name="mask">The cipher with the first half of the own id as its key.</param>
    /// <returns>False for anything that is no packet to this node.</returns>
    public static bool TryRead(Span<byte> datagram, AesCtr mask, ReadOnlySpan<byte> protocolId, out Packet packet)
    {
        packet = default;
        if (datagram.Length is < SizeMin or > SizeMax) return false;
        mask.Restart(datagram[..IvSize]);
        mask.Apply(datagram.Slice(IvSize, HeaderSize));
        ReadOnlySpan<byte> header = datagram.Slice(IvSize, HeaderSize);
        if (!header.StartsWith(protocolId)) return false;
        if (BinaryPrimitives.ReadUInt16BigEndian(header[ProtocolIdSize..]) != Version) return false;

        int authSize = BinaryPrimitives.ReadUInt16BigEndian(datagram[AuthSizeOffset..]);
        int rest = datagram.Length - FixedSize - authSize;
        bool isWellFormed = (PacketFlag)datagram[FlagOffset] switch
        {
            PacketFlag.Message => authSize == Hash32.Size && rest > TagSize,
            PacketFlag.WhoAreYou => authSize == ChallengeSize && rest == 0,
            PacketFlag.Handshake => authSize >= IdentityProof.AuthSize && rest > TagSize,
            _ => false,
        };
        if (!isWellFormed) return false;
        mask.Apply(datagram.Slice(FixedSize, authSize));
        packet = new Packet(datagram, FixedSize + authSize);
        return true;
    }

    /// <summary>Makes a readable head: IV, header and authdata.</summary>
    public static byte[] MakeHead(
        ReadOnlySpan<byte> protocolId, PacketFlag flag, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> authData,
        RandomNumberGenerator random)
    {
        byte[] head = new byte[FixedSize + authData.Length];
        random.GetBytes(head.AsSpan(0, IvSize));
        protocolId.CopyTo(head.AsSpan(IvSize));
        BinaryPrimitives.WriteUInt16BigEndian(head.AsSpan(IvSize + ProtocolIdSize), Version);
        head[FlagOffset] = (byte)flag;
        nonce.CopyTo(head.AsSpan(NonceOffset));
        BinaryPrimitives.WriteUInt16BigEndian(head.AsSpan(AuthSizeOffset), (ushort)authData.Length);
        authData.CopyTo(head.AsSpan(FixedSize));
        return head;
    }

    /// <summary>Masks a head with the cipher of its receiver.</summary>
    public static void Mask(Span<byte> head, AesCtr mask)
    {
        mask.Restart(head[..IvSize]);
        mask.Apply(head[IvSize..]);
    }

    /// <summary>Masks a head for a receiver that there is no session with.</summary>
    public static void Mask(Span<byte> head, in Hash32 receiver)
    {
        using AesCtr mask = CreateMask(receiver);
        Mask(head, mask);
    }

    public static AesCtr CreateMask(in Hash32 receiver) => new(receiver.Bytes[..AesCtr.BlockSize]);
}
