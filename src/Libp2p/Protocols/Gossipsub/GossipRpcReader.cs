using System.Text;
using System.Text.Unicode;
using OpSync.Libp2p.Protobuf;

namespace OpSync.Libp2p.Protocols.Gossipsub;

/// <summary>Reads the body of a frame (libp2p pubsub spec, "The RPC"; gossipsub 1.0 to 1.2, "Protobuf").</summary>
/// <remarks>
/// <code>
/// RPC      1 subscriptions[] { 1 subscribe, 2 topic }   2 publish[] Message   3 control
/// Message  1 from  2 data  3 seqno  4 topic  5 signature  6 key
/// control  1 ihave[] { 1 topic, 2 ids[] }  2 iwant[] { 1 ids[] }  3 graft[] { 1 topic }
///          4 prune[] { 1 topic, 2 peers[], 3 backoff in seconds }  5 idontwant[] { 1 ids[] }
/// </code>
/// Messages are not copied. The lists grow with what is there, up to the limits of <see cref="GossipRpc"/>.
/// </remarks>
internal static class GossipRpcReader
{
    /// <summary>Fields of one part, unknown ones included.</summary>
    private const int FieldsMax = 32 * 1024;

    /// <summary>Maximum backoff that we honor. A peer that requests more may be grafted again after this time.</summary>
    private const ulong BackoffSecondsMax = 3_600;

    /// <summary>Reads a body; what is in <paramref name="rpc"/> counts only if the verdict is
    /// <see cref="GossipRpcVerdict.Ok"/>.</summary>
    public static GossipRpcVerdict Read(ReadOnlySpan<byte> body, out GossipRpc rpc)
    {
        rpc = new GossipRpc();
        ProtobufReader fields = new(body, FieldsMax);
        while (fields.Next())
        {
            if (fields.Wire != WireType.Bytes)
                continue;
            GossipRpcVerdict verdict = fields.Field switch
            {
                1 => ReadSubscription(fields.Bytes, rpc),
                2 => ReadMessage(body, fields.Bytes, rpc),
                3 => ReadControl(fields.Bytes, rpc),
                _ => GossipRpcVerdict.Ok,
            };
            if (verdict != GossipRpcVerdict.Ok)
                return verdict;
        }
        return VerdictOf(fields);
    }

    private static GossipRpcVerdict ReadSubscription(ReadOnlySpan<byte> part, GossipRpc rpc) =>
        TryReadTopic(part, 2, 1, out string topic, out ulong isOn)
            ? Add(rpc.Subscriptions, (topic, isOn != 0), topic, GossipRpc.SubscriptionsMax)
            : GossipRpcVerdict.Malformed;

    /// <summary>Reads a message up to its end, or up to the first field that cannot be read.</summary>
    /// <remarks>
    /// go-libp2p relays the unknown fields of a message after the known ones, including groups, a known number with another wire
    /// type, and any number of fields. They are not the sender's fault, and are never relayed from here.
    /// </remarks>
    private static GossipRpcVerdict ReadMessage(ReadOnlySpan<byte> body, ReadOnlySpan<byte> part, GossipRpc rpc)
    {
        string topic = "";
        int start = 0;
        int size = 0;
        bool isSigned = false;
        ProtobufReader fields = new(part, FieldsMax);
        while (fields.Next())
        {
            if (fields.Wire != WireType.Bytes)
                continue;
            switch (fields.Field)
            {
                case 1 or 3 or 5 or 6:
                    isSigned = true;
                    break;
                case 2:
                    size = fields.Bytes.Length;
                    if (!body.Overlaps(fields.Bytes, out start))
                        start = 0;   // empty
                    break;
                case 4:
                    topic = TopicOf(fields.Bytes);
                    break;
            }
        }
        if (rpc.Messages.Count == GossipRpc.MessagesMax)
            return GossipRpcVerdict.TooMany;
        rpc.Messages.Add(new GossipPublished(topic, start, size, isSigned));
        return GossipRpcVerdict.Ok;
    }

    private static GossipRpcVerdict ReadControl(ReadOnlySpan<byte> part, GossipRpc rpc)
    {
        ProtobufReader fields = new(part, FieldsMax);
        while (fields.Next())
        {
            if (fields.Wire != WireType.Bytes)
                continue;
            GossipRpcVerdict verdict = fields.Field switch
            {
                1 => ReadIHave(fields.Bytes, rpc),
                2 => ReadIds(fields.Bytes, 1, rpc.IWants),
                3 => ReadGraft(fields.Bytes, rpc),
                4 => ReadPrune(fields.Bytes, rpc),
                5 => ReadIds(fields.Bytes, 1, rpc.IDontWants),
                _ => GossipRpcVerdict.Ok,
            };
            if (verdict != GossipRpcVerdict.Ok)
                return verdict;
        }
        return VerdictOf(fields);
    }

    private static GossipRpcVerdict ReadIHave(ReadOnlySpan<byte> part, GossipRpc rpc)
    {
        List<GossipId> ids = [];
        GossipRpcVerdict verdict = ReadIds(part, 2, ids);
        if (verdict != GossipRpcVerdict.Ok)
            return verdict;
        TryReadTopic(part, 1, 0, out string topic, out _);
        rpc.IHaveIds += ids.Count;
        return rpc.IHaveIds > GossipRpc.IdsMax
            ? GossipRpcVerdict.TooMany
            : Add(rpc.IHaves, (topic, ids), topic, GossipRpc.ControlsMax);
    }

    private static GossipRpcVerdict ReadIds(ReadOnlySpan<byte> part, int field, List<GossipId> ids)
    {
        ProtobufReader fields = new(part, FieldsMax);
        while (fields.Next())
        {
            if (fields.Field != field || fields.Wire != WireType.Bytes || fields.Bytes.Length is 0 or > GossipId.SizeMax)
                continue;
            if (ids.Count == GossipRpc.IdsMax)
                return GossipRpcVerdict.TooMany;
            ids.Add(new GossipId(fields.Bytes));
        }
        return VerdictOf(fields);
    }

    private static GossipRpcVerdict ReadGraft(ReadOnlySpan<byte> part, GossipRpc rpc) =>
        TryReadTopic(part, 1, 0, out string topic, out _)
            ? Add(rpc.Grafts, topic, topic, GossipRpc.ControlsMax)
            : GossipRpcVerdict.Malformed;

    private static GossipRpcVerdict ReadPrune(ReadOnlySpan<byte> part, GossipRpc rpc) =>
        TryReadTopic(part, 1, 3, out string topic, out ulong seconds)
            ? Add(rpc.Prunes, (topic, TimeSpan.FromSeconds(Math.Min(seconds, BackoffSecondsMax))), topic, GossipRpc.ControlsMax)
            : GossipRpcVerdict.Malformed;

    /// <summary>Reads a topic and the number beside it.</summary>
    /// <param name="topicField">Field of the topic.</param>
    /// <param name="numberField">Field of the number; 0 where there is none.</param>
    private static bool TryReadTopic(ReadOnlySpan<byte> part, int topicField, int numberField, out string topic, out ulong number)
    {
        topic = "";
        number = 0;
        ProtobufReader fields = new(part, FieldsMax);
        while (fields.Next())
        {
            if (fields.Field == topicField && fields.Wire == WireType.Bytes)
                topic = TopicOf(fields.Bytes);
            else if (fields.Field == numberField && fields.Wire == WireType.Varint)
                number = fields.Number;
        }
        return !fields.Malformed;
    }

    private static GossipRpcVerdict Add<T>(List<T> items, T item, string topic, int max)
    {
        if (topic.Length == 0)
            return GossipRpcVerdict.Ok;
        if (items.Count == max)
            return GossipRpcVerdict.TooMany;
        items.Add(item);
        return GossipRpcVerdict.Ok;
    }

    private static GossipRpcVerdict VerdictOf(ProtobufReader fields) =>
        fields.Malformed ? GossipRpcVerdict.Malformed : GossipRpcVerdict.Ok;

    private static string TopicOf(ReadOnlySpan<byte> name) =>
        name.Length <= GossipRpc.TopicSizeMax && Utf8.IsValid(name) ? Encoding.UTF8.GetString(name) : "";
}
