using System.Buffers;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Protobuf;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>
/// Encodes subscriptions and control messages into one frame. Writes a single control field, because some readers keep only the
/// last.
/// </summary>
internal sealed class GossipRpcWriter
{
    /// <summary>Size at which a frame is full, because a long frame would delay the messages after it.</summary>
    private const int FullSize = 64 * 1024;

    private readonly ArrayBufferWriter<byte> _subscriptions = new();
    private readonly ArrayBufferWriter<byte> _control = new();

    public bool IsEmpty => _subscriptions.WrittenCount + _control.WrittenCount == 0;

    /// <summary>Whether the next command belongs into another frame.</summary>
    public bool IsFull => _subscriptions.WrittenCount + _control.WrittenCount >= FullSize;

    public void Add(GossipCommand.Notify command)
    {
        ArrayBufferWriter<byte> part = new(64);
        ProtobufWriter fields = new(part);
        (ArrayBufferWriter<byte> target, int number) = command switch
        {
            GossipCommand.Subscription subscription => (_subscriptions, Write(fields, subscription)),
            GossipCommand.IHave have => (_control, Write(fields, have)),
            GossipCommand.IWant want => (_control, Write(fields, want)),
            GossipCommand.Graft graft => (_control, Write(fields, graft)),
            GossipCommand.Prune prune => (_control, Write(fields, prune)),
            GossipCommand.IDontWant unwanted => (_control, Write(fields, unwanted)),
        };
        new ProtobufWriter(target).WriteBytes(number, part.WrittenSpan);
    }

    /// <summary>The frame with its length in front. The writer is empty then.</summary>
    public byte[] Take()
    {
        ArrayBufferWriter<byte> body = new(_subscriptions.WrittenCount + _control.WrittenCount + 16);
        body.Write(_subscriptions.WrittenSpan);
        if (_control.WrittenCount > 0)
            new ProtobufWriter(body).WriteBytes(3, _control.WrittenSpan);
        _subscriptions.ResetWrittenCount();
        _control.ResetWrittenCount();

        byte[] frame = new byte[Uvarint.Size((ulong)body.WrittenCount) + body.WrittenCount];
        Uvarint.Write((ulong)body.WrittenCount, frame, out int size);
        body.WrittenSpan.CopyTo(frame.AsSpan(size));
        return frame;
    }

    /// <summary>Like each overload, writes the fields of a command, and returns its number in the enclosing message.</summary>
    private static int Write(ProtobufWriter fields, GossipCommand.Subscription subscription)
    {
        fields.WriteVarint(1, subscription.IsOn ? 1u : 0u);
        fields.WriteString(2, subscription.Topic);
        return 1;
    }

    private static int Write(ProtobufWriter fields, GossipCommand.IHave have)
    {
        fields.WriteString(1, have.Topic);
        WriteIds(fields, 2, have.Ids);
        return 1;
    }

    private static int Write(ProtobufWriter fields, GossipCommand.IWant want)
    {
        WriteIds(fields, 1, want.Ids);
        return 2;
    }

    private static int Write(ProtobufWriter fields, GossipCommand.Graft graft)
    {
        fields.WriteString(1, graft.Topic);
        return 3;
    }

    private static int Write(ProtobufWriter fields, GossipCommand.Prune prune)
    {
        fields.WriteString(1, prune.Topic);
        fields.WriteVarint(3, (ulong)prune.Backoff.TotalSeconds);
        return 4;
    }

    private static int Write(ProtobufWriter fields, GossipCommand.IDontWant unwanted)
    {
        WriteIds(fields, 1, [unwanted.Id]);
        return 5;
    }

    private static void WriteIds(ProtobufWriter fields, int number, IReadOnlyList<GossipId> ids)
    {
        foreach (GossipId id in ids)
            fields.WriteBytes(number, id.ToArray());
    }
}
