using System.Buffers;
using System.Text;
using OpSync.Codec.Primitives;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protobuf;

namespace OpSync.Libp2p.Protocols.Identify;

/// <summary>
/// The identify message: protobuf after a varint length; it may come in parts that are merged (libp2p identify spec).
/// </summary>
/// <remarks>
/// rust-libp2p takes parts of <see cref="PartSizeMax"/> bytes, go-libp2p sends and takes <see cref="PartsMax"/> of 8 KiB.
/// </remarks>
public static class IdentifyMessage
{
    /// <summary>Parts of one exchange.</summary>
    public const int PartsMax = 10;

    /// <summary>Bytes of a part that is sent, its length included.</summary>
    public const int PartSizeMax = 4_096;

    /// <summary>Bytes read of one exchange, all parts with their lengths.</summary>
    public const int SizeMax = PartsMax * ((8 * 1024) + 2);

    private const int PublicKeyField = 1;
    private const int ListenAddressField = 2;
    private const int ProtocolField = 3;
    private const int ObservedAddressField = 4;
    private const int ProtocolVersionField = 5;
    private const int AgentVersionField = 6;

    /// <summary>
    /// Encodes an identify message in as many parts as needed. Some readers use only the first part, so scalar fields precede
    /// lists. Empty fields are omitted, as are fields beyond the part limit.
    /// </summary>
    public static byte[] Encode(IdentifyInfo info, PublicKey key)
    {
        const int lengthSize = 2;   // of a part below 16 KiB
        ArrayBufferWriter<byte> message = new(1024);
        ArrayBufferWriter<byte> part = new(1024);
        ArrayBufferWriter<byte> field = new(256);
        int parts = 1;
        foreach ((int number, byte[] value) in Fields(info, key))
        {
            field.ResetWrittenCount();
            new ProtobufWriter(field).WriteBytes(number, value);
            if (lengthSize + part.WrittenCount + field.WrittenCount > PartSizeMax)
            {
                if (parts++ == PartsMax)
                    break;
                Flush();
            }
            part.Write(field.WrittenSpan);
        }
        Flush();
        return message.WrittenSpan.ToArray();

        void Flush()
        {
            Uvarint.Write((ulong)part.WrittenCount, message.GetSpan(Uvarint.SizeMax), out int size);
            message.Advance(size);
            message.Write(part.WrittenSpan);
            part.ResetWrittenCount();
        }
    }

    private static IEnumerable<(int Number, byte[] Value)> Fields(IdentifyInfo info, PublicKey key)
    {
        yield return (PublicKeyField, key.Protobuf.ToArray());
        if (info.ObservedAddress is not null)
            yield return (ObservedAddressField, info.ObservedAddress.ToBytes());
        if (info.ProtocolVersion.Length > 0)
            yield return (ProtocolVersionField, Encoding.UTF8.GetBytes(info.ProtocolVersion));
        if (info.AgentVersion.Length > 0)
            yield return (AgentVersionField, Encoding.UTF8.GetBytes(info.AgentVersion));
        foreach (Multiaddr address in info.ListenAddresses)
            yield return (ListenAddressField, address.ToBytes());
        foreach (string protocol in info.Protocols)
            yield return (ProtocolField, Encoding.UTF8.GetBytes(protocol));
    }

    /// <summary>Decodes the content of an identify stream. An incomplete last part is ignored.</summary>
    /// <param name="source">All parts with their lengths.</param>
    /// <param name="peer">The authenticated peer; a key in the message must match it.</param>
    /// <param name="info">The result, valid for <see cref="IdentifyVerdict.Ok"/>.</param>
    /// <param name="known">The previous information. A push replaces only the fields that it contains.</param>
    public static IdentifyVerdict Decode(
        ReadOnlySpan<byte> source, PeerId peer, out IdentifyInfo info, IdentifyInfo? known = null)
    {
        info = known ?? new IdentifyInfo();
        List<string>? protocols = null;
        List<Multiaddr>? addresses = null;
        if (source.Length > SizeMax)
            return IdentifyVerdict.TooLarge;
        int parts = 0;
        for (; TryTakePart(ref source, out ReadOnlySpan<byte> part); parts++)
        {
            if (parts == PartsMax)
                return IdentifyVerdict.TooLarge;
            IdentifyVerdict verdict = Merge(part, peer, ref info, ref protocols, ref addresses);
            if (verdict != IdentifyVerdict.Ok)
                return verdict;
        }
        info = info with { Protocols = protocols ?? info.Protocols, ListenAddresses = addresses ?? info.ListenAddresses };
        return parts == 0 ? IdentifyVerdict.Empty : IdentifyVerdict.Ok;
    }

    private static bool TryTakePart(ref ReadOnlySpan<byte> source, out ReadOnlySpan<byte> part)
    {
        part = default;
        if (Uvarint.Read(source, out ulong length, out int size) != OperationStatus.Done
            || length > (ulong)(source.Length - size))
        {
            return false;
        }

        part = source.Slice(size, (int)length);
        source = source[(size + (int)length)..];
        return true;
    }

    private static IdentifyVerdict Merge(
        ReadOnlySpan<byte> part, PeerId peer, ref IdentifyInfo info, ref List<string>? protocols, ref List<Multiaddr>? addresses)
    {
        int lengthLeft = IdentifyInfo.ProtocolsLengthMax - (protocols?.Sum(static p => p.Length) ?? 0);
        ProtobufReader reader = new(part);
        while (reader.Next())
        {
            if (reader.Wire != WireType.Bytes)
                continue;
            switch (reader.Field)
            {
                case PublicKeyField when !PublicKey.TryRead(reader.Bytes, out PublicKey? key)
                    || PeerId.FromPublicKey(key) != peer:
                    return IdentifyVerdict.WrongKey;
                case ListenAddressField when (addresses ??= []).Count < IdentifyInfo.AddressesMax:
                    if (Multiaddr.TryRead(reader.Bytes, out Multiaddr? address))
                        addresses.Add(address);
                    break;
                case ProtocolField when (protocols ??= []).Count < IdentifyInfo.ProtocolsMax:
                    if (reader.Bytes.Length is > 0 and <= IdentifyInfo.ProtocolLengthMax
                        && reader.Bytes.Length <= lengthLeft && Ascii.IsValid(reader.Bytes))
                    {
                        protocols.Add(Encoding.ASCII.GetString(reader.Bytes));
                        lengthLeft -= reader.Bytes.Length;
                    }
                    break;
                case ObservedAddressField when Multiaddr.TryRead(reader.Bytes, out Multiaddr? observed):
                    info = info with { ObservedAddress = observed };
                    break;
                case ProtocolVersionField:
                    info =
                        info with { ProtocolVersion = PlainText.ToPrintableAscii(reader.Bytes, IdentifyInfo.VersionLengthMax) };
                    break;
                case AgentVersionField:
                    info = info with { AgentVersion = PlainText.ToPrintableAscii(reader.Bytes, IdentifyInfo.VersionLengthMax) };
                    break;
            }
        }
        return reader.Malformed ? IdentifyVerdict.Malformed : IdentifyVerdict.Ok;
    }
}
