using System.Net;
using OpSync.Codec.Rlp;

namespace OpSync.Devp2p.Discovery.Wire;

/// <summary>Reads a decrypted message: a type byte and the list <c>[request id, ...]</c> (discv5-wire, "Protocol Messages").
/// Call the method that fits <see cref="Type"/>. Elements behind those known are ignored.</summary>
internal ref struct MessageReader
{
    private RlpReader _items;

    /// <summary>The message type; may be any byte value.</summary>
    public MessageType Type { get; private init; }

    public RequestId Id { get; private init; }

    /// <summary>False where it is no list with a request id of up to 8 bytes.</summary>
    public static bool TryRead(ReadOnlySpan<byte> plain, out MessageReader message)
    {
        message = default;
        if (plain.IsEmpty) return false;
        RlpReader outer = new(plain[1..]);
        if (!outer.TryReadList(out RlpReader items) || !outer.IsEnd) return false;
        if (!RequestId.TryRead(ref items, out RequestId id)) return false;
        message = new MessageReader { Type = (MessageType)plain[0], Id = id, _items = items };
        return true;
    }

    /// <summary>Reads PING, and the first part of PONG.</summary>
    public bool TryReadSeq(out ulong seq) => _items.TryReadUInt64(out seq);

    /// <summary>Reads the second part of PONG.</summary>
    /// <param name="address">Where the sender saw us.</param>
    public bool TryReadAddress(out UdpAddress address)
    {
        address = default;
        if (!_items.TryReadString(out ReadOnlySpan<byte> ip) || ip.Length is not (4 or 16)) return false;
        if (!_items.TryReadUInt64(out ulong port) || port > IPEndPoint.MaxPort) return false;
        address = UdpAddress.From(new IPEndPoint(new IPAddress(ip), (int)port));
        return true;
    }

    /// <summary>Reads FINDNODE.</summary>
    /// <param name="distances">Receives the distances that can be, each once, in their order.</param>
    public bool TryReadDistances(scoped Span<int> distances, out int count)
    {
        count = 0;
        if (!_items.TryReadList(out RlpReader list)) return false;
        while (!list.IsEnd && count < distances.Length)
        {
            if (!list.TryReadUInt64(out ulong distance)) return false;
            if (distance > NodeDistance.BitsMax || distances[..count].Contains((int)distance)) continue;
            distances[count++] = (int)distance;
        }

        return true;
    }

    /// <summary>Reads NODES.</summary>
    /// <param name="total">Number of packets in the response.</param>
    /// <param name="records">The unverified records in this packet.</param>
    public bool TryReadNodes(out ulong total, out RlpReader records)
    {
        records = default;
        return _items.TryReadUInt64(out total) && _items.TryReadList(out records);
    }
}
