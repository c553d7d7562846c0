using System.Net;
using OpSync.Devp2p.Discovery.Wire;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery.Wire;

public class MessageTests
{
    public static TheoryData<ulong, int> Ids =>
        new() { { 0, 0 }, { 0, 1 }, { 0x7f, 1 }, { 0x80, 1 }, { 1, 4 }, { ulong.MaxValue, 8 } };

    [Theory]
    [MemberData(nameof(Ids))]
    public void Request_id_is_echoed_byte_for_byte(ulong value, int length)
    {
        RequestId id = new(value, length);
        Assert.True(MessageReader.TryRead(MessageWriter.TalkResponse(id), out MessageReader read));
        Assert.Equal((MessageType.TalkResponse, id), (read.Type, read.Id));
    }

    [Fact]
    public void Request_id_of_nine_bytes_is_rejected() =>
        Assert.False(MessageReader.TryRead([1, 0xcb, 0x89, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1], out _));

    [Theory]
    [InlineData("198.51.100.7:30303")]
    [InlineData("[2001:db8::7]:1")]
    public void Pong_carries_seq_and_address(string text)
    {
        UdpAddress address = UdpAddress.From(IPEndPoint.Parse(text));
        byte[] message = MessageWriter.Pong(new RequestId(1, 8), ulong.MaxValue, address);

        Assert.True(MessageReader.TryRead(message, out MessageReader read));
        Assert.True(read.TryReadSeq(out ulong seq));
        Assert.True(read.TryReadAddress(out UdpAddress readAddress));
        Assert.Equal((MessageType.Pong, ulong.MaxValue, address, text), (read.Type, seq, readAddress, readAddress.ToString()));
    }

    [Fact]
    public void Find_node_yields_each_valid_distance_once_and_in_order()
    {
        byte[] message = MessageWriter.FindNode(default, [256, 0, 255, 256, 257, 1]);
        int[] distances = new int[257];

        Assert.True(MessageReader.TryRead(message, out MessageReader read));
        Assert.True(read.TryReadDistances(distances, out int count));
        Assert.Equal([256, 0, 255, 1], distances[..count]);
    }

    [Fact]
    public void Truncated_messages_are_rejected()
    {
        UdpAddress address = UdpAddress.From(new IPEndPoint(IPAddress.Loopback, 30303));
        byte[][] messages =
        [
            MessageWriter.Pong(new RequestId(1, 4), 5, address),
            MessageWriter.FindNode(new RequestId(1, 4), [1, 2, 3]),
            MessageWriter.Nodes(new RequestId(1, 4), 1, [0xc1, 0x80, 0xc0]),
        ];
        foreach (byte[] message in messages)
        {
            for (int length = 0; length < message.Length; length++)
                Assert.False(MessageReader.TryRead(message.AsSpan(0, length), out _));
        }
    }
}
