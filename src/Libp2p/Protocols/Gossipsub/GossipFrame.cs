using System.Diagnostics;
using System.Text;
using OpSync.Codec.Varint;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>A message in wire format. Validation, the history and all queues share one buffer.</summary>
/// <remarks>
/// <code>
/// length | 12 length | 12 length data | 22 length topic
///          publish     data             topic
/// </code>
/// A frame received in exactly this format, as other implementations send it, is forwarded unchanged.
/// </remarks>
internal sealed class GossipFrame
{
    private const byte PublishTag = 2 << 3 | 2;
    private const byte DataTag = 2 << 3 | 2;
    private const byte TopicTag = 4 << 3 | 2;

    private readonly int _dataStart;
    private readonly int _dataSize;

    private GossipFrame(GossipId id, string topic, ReadOnlyMemory<byte> bytes, int dataStart, int dataSize)
    {
        Id = id;
        Topic = topic;
        Bytes = bytes;
        _dataStart = dataStart;
        _dataSize = dataSize;
    }

    public GossipId Id { get; }

    public string Topic { get; }

    /// <summary>The whole frame, its length included.</summary>
    public ReadOnlyMemory<byte> Bytes { get; }

    /// <summary>The message: a part of <see cref="Bytes"/>.</summary>
    public ReadOnlyMemory<byte> Data => Bytes.Slice(_dataStart, _dataSize);

    /// <summary>Copies a message into a frame of its own.</summary>
    public static GossipFrame Create(GossipId id, string topic, ReadOnlySpan<byte> data)
    {
        byte[] name = Encoding.UTF8.GetBytes(topic);
        Layout layout = new(name.Length, data.Length);
        byte[] bytes = GC.AllocateUninitializedArray<byte>(layout.Size);
        int at = Write(bytes, 0, null, layout.BodySize);
        at = Write(bytes, at, PublishTag, layout.MessageSize);
        at = Write(bytes, at, DataTag, data.Length);
        Debug.Assert(at == layout.DataStart);
        data.CopyTo(bytes.AsSpan(at));
        at = Write(bytes, at + data.Length, TopicTag, name.Length);
        name.CopyTo(bytes.AsSpan(at));
        return new GossipFrame(id, topic, bytes, layout.DataStart, data.Length);
    }

    /// <summary>Whether a frame of <paramref name="size"/> bytes, with its data from <paramref name="dataStart"/> on, has the
    /// form above.</summary>
    /// <remarks>Every part of that form is as short as it can be, so equal sizes leave no room for anything else.</remarks>
    public static bool IsPlain(string topic, int size, int dataStart, int dataSize)
    {
        Layout layout = new(Encoding.UTF8.GetByteCount(topic), dataSize);
        return size == layout.Size && dataStart == layout.DataStart;
    }

    /// <summary>Wraps a frame that already has this format, without copying.</summary>
    public static GossipFrame FromPlain(GossipId id, string topic, ReadOnlyMemory<byte> frame, int dataStart, int dataSize) =>
        new(id, topic, frame, dataStart, dataSize);

    private static int Write(Span<byte> target, int at, byte? tag, int length)
    {
        if (tag is { } value)
            target[at++] = value;
        Uvarint.Write((ulong)length, target[at..], out int size);
        return at + size;
    }

    /// <summary>Sizes of the parts in the form above.</summary>
    private readonly struct Layout
    {
        public readonly int MessageSize;
        public readonly int BodySize;
        public readonly int Size;
        public readonly int DataStart;

        public Layout(int topicSize, int dataSize)
        {
            int topicPart = 1 + Uvarint.Size((ulong)topicSize) + topicSize;
            MessageSize = 1 + Uvarint.Size((ulong)dataSize) + dataSize + topicPart;
            BodySize = 1 + Uvarint.Size((ulong)MessageSize) + MessageSize;
            Size = Uvarint.Size((ulong)BodySize) + BodySize;
            DataStart = Size - topicPart - dataSize;
        }
    }
}
