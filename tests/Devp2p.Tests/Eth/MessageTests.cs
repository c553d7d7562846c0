using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

public class MessageTests
{
    private static readonly Hash32 Hash = Hash32.Parse("0x" + new string('7', 64));

    private delegate bool Reader(ReadOnlySpan<byte> message, out byte[] again);

    /// <summary>An example of each message, with a function that parses and re-encodes it.</summary>
    private static readonly (string Name, byte[] Example, Reader Read)[] Messages =
    [
        ("Status",
            new EthStatus(69, 901, Hash, new ForkId(1, 5), new EthRange(1, 460, Hash)).ToRlp(),
            static (ReadOnlySpan<byte> message, out byte[] again) =>
            {
                bool isRead = EthStatus.TryRead(message, out EthStatus status);
                again = status.ToRlp();
                return isRead;
            }),
        ("BlockRangeUpdate", new EthRange(1, ulong.MaxValue, Hash).ToRlp(),
            static (ReadOnlySpan<byte> message, out byte[] again) =>
            {
                bool isRead = EthRange.TryRead(message, out EthRange range);
                again = range.ToRlp();
                return isRead;
            }),
        ("GetBlockHeaders by number",
            new HeadersQuery(128, null, 1024, 7, true).Write(1),
            ReadHeaders),
        ("GetBlockHeaders by hash",
            new HeadersQuery(0, Hash, 1).Write(ulong.MaxValue),
            ReadHeaders),
        ("GetBlockBodies",
            HashesQuery.Write(0x80, [Hash, default, Hash]),
            static (ReadOnlySpan<byte> message, out byte[] again) =>
            {
                bool isRead = HashesQuery.TryRead(message, out ulong id, out Hash32[] hashes);
                again = HashesQuery.Write(id, hashes);
                return isRead;
            }),
        ("BlockHeaders", Answer([0xc0], [0xc3, 1, 2, 3]), ReadItems),
        ("BlockBodies", Answer([.. new byte[] { 0xf8, 60 }, .. new byte[60]], [0xc2, 0xc0, 0xc0]), ReadItems),
        ("Hello", new HelloMessage("OpSync", [new Capability("eth", 69), new Capability("snap", 1)], 0, new byte[64]).ToRlp(),
            static (ReadOnlySpan<byte> message, out byte[] again) =>
            {
                bool isRead = HelloMessage.TryRead(message, out HelloMessage? hello);
                again = hello?.ToRlp() ?? [];
                return isRead;
            }),
    ];

    public static TheoryData<string> Names => [.. Messages.Select(static message => message.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Message_round_trips_and_every_truncation_is_rejected(string name)
    {
        (_, byte[] example, Reader read) = Messages.Single(message => message.Name == name);
        Assert.True(read(example, out byte[] again));
        Assert.Equal(example, again);
        for (int length = 0; length < example.Length; length++) Assert.False(read(example.AsSpan(0, length), out _));
    }

    [Fact]
    public void Huge_header_count_is_clamped_to_the_response_limit()
    {
        byte[] message = Convert.FromHexString("ce01cc01 88ffffffffffffffff 80 80".Replace(" ", "", StringComparison.Ordinal));
        Assert.True(HeadersQuery.TryRead(message, out ulong id, out HeadersQuery query));
        Assert.Equal(1UL, id);
        Assert.Equal(new HeadersQuery(1, null, EthProtocol.ItemsMax), query);
    }

    [Fact]
    public void Oversized_body_request_is_clamped_to_the_response_limit()
    {
        byte[] message = HashesQuery.Write(5, new Hash32[2_000]);
        Assert.True(EthRequest.TryRead(EthMessageId.GetBlockBodies, message, 0, out EthRequest request));
        Assert.Equal(EthProtocol.ItemsMax, request.Hashes.Length);
    }

    [Fact]
    public void Response_with_more_items_than_requested_is_rejected()
    {
        byte[] message = Answer([0xc0], [0xc0], [0xc0]);
        Assert.Null(EthItems.Read(new RlpxMessage(0, message, message.Length), 2));
        Assert.Equal(3, EthItems.Read(new RlpxMessage(0, message, message.Length), 3)!.Count);
    }

    [Fact]
    public void Hello_of_eip_8_is_read()
    {
        Assert.True(HelloMessage.TryRead(Rlpx.Eip8.Bytes("hello"), out HelloMessage? hello));
        Assert.Equal("kneth/v0.91/plan9", hello.ClientName);
        Assert.Equal([new Capability("eth", 61), new Capability("mork", 22)], hello.Capabilities);
        Assert.Equal(55UL, hello.Version);   // any version of 5 or more is accepted
        Assert.Equal(NodePublicKey.PointSize, hello.Key.Length);
    }

    private static bool ReadHeaders(ReadOnlySpan<byte> message, out byte[] again)
    {
        bool isRead = HeadersQuery.TryRead(message, out ulong id, out HeadersQuery query);
        again = query.Write(id);
        return isRead;
    }

    private static bool ReadItems(ReadOnlySpan<byte> message, out byte[] again)
    {
        again = [];
        byte[] copy = message.ToArray();
        EthItems? items = EthItems.Read(new RlpxMessage(0, copy, copy.Length), 1_000);
        if (items is null || !NumberedList.TryReadId(message, out ulong id)) return false;
        using EthResponseBuilder answer = new(items.Count);
        for (int i = 0; i < items.Count; i++) answer.TryAdd(items[i].Span);
        again = answer.Finish(id).ToArray();
        return true;
    }

    private static byte[] Answer(params byte[][] items)
    {
        using EthResponseBuilder answer = new(items.Length);
        foreach (byte[] item in items) Assert.True(answer.TryAdd(item));
        return answer.Finish(0x1234).ToArray();
    }
}
