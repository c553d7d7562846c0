using System.Buffers;
using System.Text;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Protobuf;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.TestKit;
using Xunit;
using static OpSync.Libp2p.Tests.Gossipsub.RouterHarness;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>The gossipsub wire format.</summary>
public sealed class GossipRpcTests
{
    private static readonly GossipId Short = new("ab"u8);

    /// <summary>Written by hand from the protobuf of the specifications.</summary>
    public static TheoryData<string, string> Golden => new()
    {
        { "subscribe", "08" + "0a06" + "0801" + "12022f74" },
        { "graft", "08" + "1a06" + "1a04" + "0a022f74" },
        { "prune", "0a" + "1a08" + "2206" + "0a022f74" + "183c" },
        { "ihave", "0c" + "1a0a" + "0a08" + "0a022f74" + "12026162" },
        { "iwant", "08" + "1a06" + "1204" + "0a026162" },
        { "idontwant", "08" + "1a06" + "2a04" + "0a026162" },
    };

    [Theory]
    [MemberData(nameof(Golden))]
    public void Command_matches_the_spec_encoding_and_round_trips(string name, string bytes)
    {
        byte[] frame = Write(Command(name));
        Assert.Equal(bytes, Convert.ToHexStringLower(frame));
        GossipRpc rpc = ReadFrame(frame);
        Assert.True(rpc.HasControl);
        Assert.Equal(1, Counts(rpc).Sum());
        switch (name)
        {
            case "subscribe":
                Assert.Equal([("/t", true)], rpc.Subscriptions);
                break;
            case "graft":
                Assert.Equal(["/t"], rpc.Grafts);
                break;
            case "prune":
                Assert.Equal([("/t", TimeSpan.FromMinutes(1))], rpc.Prunes);
                break;
            case "ihave":
                Assert.Equal(("/t", Short), (rpc.IHaves[0].Topic, Assert.Single(rpc.IHaves[0].Ids)));
                break;
            default:
                Assert.Equal([Short], name == "iwant" ? rpc.IWants : rpc.IDontWants);
                break;
        }
    }

    [Fact]
    public void Message_matches_the_spec_encoding_and_its_frame_can_be_reused_for_forwarding()
    {
        GossipFrame message = GossipFrame.Create(Short, "/t", "hello"u8);
        Assert.Equal("0d" + "120b" + "120568656c6c6f" + "22022f74", Convert.ToHexStringLower(message.Bytes.Span));
        Assert.Equal("hello"u8, message.Data.Span);

        GossipPublished read = Assert.Single(ReadFrame(message.Bytes.Span).Messages);
        Assert.Equal(new GossipPublished("/t", 4, 5, IsSigned: false), read);
        Assert.True(GossipFrame.IsPlain("/t", message.Bytes.Length, 5, 5));
        Assert.False(GossipFrame.IsPlain("/t", message.Bytes.Length + 1, 5, 5));
        Assert.False(GossipFrame.IsPlain("/t", message.Bytes.Length, 9, 5));
        GossipFrame same = GossipFrame.FromPlain(Short, "/t", message.Bytes, 5, 5);
        Assert.Equal("hello"u8, same.Data.Span);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(120)]
    [InlineData(130)]
    [InlineData(20_000)]
    public void Message_of_any_size_round_trips_and_a_nonempty_frame_can_be_forwarded_as_is(int size)
    {
        byte[] data = Seeds.Create(size).NextBytes(size);
        GossipFrame message = GossipFrame.Create(Short, "/t", data);
        Assert.Equal(data, message.Data);
        GossipPublished read = Assert.Single(ReadFrame(message.Bytes.Span, out int start).Messages);
        Assert.Equal(size, read.DataSize);
        if (size > 0) Assert.True(GossipFrame.IsPlain("/t", message.Bytes.Length, start + read.DataStart, size));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(5)]
    [InlineData(6)]
    public void Message_with_an_author_seqno_signature_or_key_counts_as_signed_even_if_empty(int field) =>
        Assert.True(Assert.Single(Read(Part(2, [.. Part(2, "x"u8), .. Part(4, "/t"u8), .. Part(field, [])])).Messages).IsSigned);

    /// <summary>go-libp2p keeps these as unknown fields, and relays them after the data and the topic.</summary>
    [Theory]
    [InlineData("0801", 1)]                        // the author's number with another wire type
    [InlineData("2d00000000", 1)]                  // the signature's
    [InlineData("1001", 1)]                        // the data's
    [InlineData("3b" + "0a0161" + "3c", 1)]        // a group, whose field 1 is no author
    [InlineData("3801", 100_000)]
    [InlineData("8080808010" + "00", 1)]           // field 2^29, which the parser of op-node v1.19 accepts
    public void Message_with_unknown_fields_that_op_node_relays_is_read_without_them(string field, int count)
    {
        byte[] unknown = Convert.FromHexString(string.Concat(Enumerable.Repeat(field, count)));
        byte[] body = [.. Part(2, [.. Part(2, "x"u8), .. Part(4, "/t"u8), .. unknown]), .. Part(2, Part(4, "/next"u8))];

        List<GossipPublished> messages = Read(body).Messages;

        Assert.Equal([("/t", false), ("/next", false)], messages.Select(static m => (m.Topic, m.IsSigned)));
        Assert.Equal("x"u8, body.AsSpan(messages[0].DataStart, messages[0].DataSize));
    }

    [Fact]
    public void All_parts_of_a_frame_are_read_and_unknown_fields_are_skipped()
    {
        GossipRpcWriter writer = new();
        foreach ((string name, _) in Golden.Select(static row => row.Data)) writer.Add(Command(name));
        byte[] frame = writer.Take();
        Assert.True(writer.IsEmpty);
        GossipFrame message = GossipFrame.Create(Short, "/t", "m"u8);
        byte[] body = [.. Part(90, "what"u8), .. frame[Skip(frame)..], .. message.Bytes.Span[1..]];
        GossipRpc rpc = Read(body);
        Assert.Equal([1, 1, 1, 1, 1, 1, 1], Counts(rpc));
        for (int n = 0; n < body.Length; n++)
            Assert.True(Enum.IsDefined(GossipRpcReader.Read(body.AsSpan(0, n), out _)));
    }

    [Fact]
    public void Truncated_message_is_malformed()
    {
        byte[] body = GossipFrame.Create(Short, "/t", "hello"u8).Bytes.ToArray()[1..];
        for (int n = 1; n < body.Length; n++)
            Assert.Equal(GossipRpcVerdict.Malformed, GossipRpcReader.Read(body.AsSpan(0, n), out _));
    }

    [Fact]
    public void Oversized_or_non_ascii_topics_and_empty_or_oversized_message_ids_are_skipped()
    {
        byte[] name = Encoding.ASCII.GetBytes(new string('t', GossipRpc.TopicSizeMax + 1));
        GossipRpc rpc = Read([
            .. Part(1, Part(2, name)),
            .. Part(1, Part(2, [0xff])),
            .. Part(3, Part(3, Part(1, name))),
            .. Part(3, Part(2, [.. Part(1, new byte[21]), .. Part(1, []), .. Part(1, new byte[20])]))]);
        Assert.Empty(rpc.Subscriptions);
        Assert.Empty(rpc.Grafts);
        Assert.Equal([new GossipId(new byte[20])], rpc.IWants);
    }

    [Fact]
    public void Frame_exceeding_any_count_limit_is_rejected()
    {
        Check(GossipRpc.SubscriptionsMax, Part(1, Part(2, "/t"u8)), isControl: false);
        Check(GossipRpc.MessagesMax, Part(2, []), isControl: false);
        Check(GossipRpc.ControlsMax, Part(1, Part(1, "/t"u8)), isControl: true);
        Check(GossipRpc.ControlsMax, Part(3, Part(1, "/t"u8)), isControl: true);
        Check(GossipRpc.ControlsMax, Part(4, Part(1, "/t"u8)), isControl: true);
        Check(GossipRpc.IdsMax, Part(2, Part(1, "a"u8)), isControl: true);
        Check(GossipRpc.IdsMax, Part(5, Part(1, "a"u8)), isControl: true);
        Check(GossipRpc.IdsMax, Part(1, Part(2, "a"u8)), isControl: true);

        static void Check(int max, byte[] item, bool isControl)
        {
            foreach (int count in (int[])[max, max + 1])
            {
                byte[] body = [.. Enumerable.Repeat(item, count).SelectMany(static i => i)];
                Assert.Equal(
                    count == max ? GossipRpcVerdict.Ok : GossipRpcVerdict.TooMany,
                    GossipRpcReader.Read(isControl ? Part(3, body) : body, out _));
            }
        }
    }

    [Fact]
    public void Id_preserves_its_bytes_and_compares_by_value()
    {
        Random random = Seeds.Create(5);
        for (int size = 0; size <= GossipId.SizeMax; size++)
        {
            byte[] bytes = random.NextBytes(size);
            GossipId id = new(bytes);
            Assert.Equal(bytes, id.ToArray());
            Assert.Equal(new GossipId(bytes), id);
            Assert.Equal(Convert.ToHexStringLower(bytes), id.ToString());
            if (size < GossipId.SizeMax) Assert.NotEqual(new GossipId([.. bytes, 0]), id);
        }
        Assert.Throws<ArgumentOutOfRangeException>(static () => new GossipId(new byte[21]));
        Assert.Equal(GossipId.SizeMax, IdOf(1).Size);
    }

    private static int[] Counts(GossipRpc rpc) =>
    [
        rpc.Subscriptions.Count, rpc.Messages.Count, rpc.IHaves.Count, rpc.IWants.Count,
        rpc.Grafts.Count, rpc.Prunes.Count, rpc.IDontWants.Count,
    ];

    private static GossipCommand.Notify Command(string name) => name switch
    {
        "subscribe" => new GossipCommand.Subscription(Peer(1), "/t", IsOn: true),
        "graft" => new GossipCommand.Graft(Peer(1), "/t"),
        "prune" => new GossipCommand.Prune(Peer(1), "/t", TimeSpan.FromMinutes(1)),
        "ihave" => new GossipCommand.IHave(Peer(1), "/t", [Short]),
        "iwant" => new GossipCommand.IWant(Peer(1), [Short]),
        _ => new GossipCommand.IDontWant(Peer(1), Short),
    };

    private static byte[] Write(GossipCommand.Notify command)
    {
        GossipRpcWriter writer = new();
        writer.Add(command);
        return writer.Take();
    }

    private static byte[] Part(int field, ReadOnlySpan<byte> content)
    {
        ArrayBufferWriter<byte> part = new();
        new ProtobufWriter(part).WriteBytes(field, content);
        return part.WrittenSpan.ToArray();
    }

    private static int Skip(ReadOnlySpan<byte> frame)
    {
        Assert.Equal(OperationStatus.Done, Uvarint.Read(frame, out ulong length, out int size));
        Assert.Equal((ulong)(frame.Length - size), length);
        return size;
    }

    private static GossipRpc ReadFrame(ReadOnlySpan<byte> frame) => ReadFrame(frame, out _);

    private static GossipRpc ReadFrame(ReadOnlySpan<byte> frame, out int start) => Read(frame[(start = Skip(frame))..]);

    private static GossipRpc Read(ReadOnlySpan<byte> body)
    {
        Assert.Equal(GossipRpcVerdict.Ok, GossipRpcReader.Read(body, out GossipRpc rpc));
        return rpc;
    }
}
