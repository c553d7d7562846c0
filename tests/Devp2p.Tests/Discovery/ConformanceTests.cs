using System.Net;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Discovery.Wire;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Tests.Discovery.Kit;
using OpSync.PeerKit.Discovery;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery;

/// <summary>The checks of go-ethereum's discv5 conformance suite, packet by packet.</summary>
public sealed class ConformanceTests : IDisposable
{
    private static readonly RequestId Id = new(7, 4);

    private readonly CoreNode _node = new(1, "127.0.0.1:30303");
    private TimeSpan _now;

    public void Dispose() => _node.Dispose();

    [Fact]
    public void Ping_is_answered_with_the_senders_address()
    {
        using ScriptedPeer peer = new(2, _node.Record);
        CheckPong(Request(peer, "127.0.0.1:4000", Ping(Id)), "127.0.0.1:4000");
    }

    [Fact]
    public void Ping_with_a_request_id_of_nine_bytes_is_not_answered()
    {
        using ScriptedPeer peer = new(2, _node.Record);
        ReceivedPacket challenge = Assert.Single(Send(peer, "127.0.0.1:4000", Ping(Id)));
        Assert.Empty(Send(peer, "127.0.0.1:4000", [1, 0xcb, 0x89, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1], challenge));
    }

    [Fact]
    public void Session_is_not_valid_from_another_address()
    {
        using ScriptedPeer peer = new(2, _node.Record);
        CheckPong(Request(peer, "127.0.0.1:4000", Ping(Id)), "127.0.0.1:4000");

        ReceivedPacket challenge = Assert.Single(Send(peer, "127.0.0.2:4000", Ping(Id)));
        Assert.Equal(PacketFlag.WhoAreYou, challenge.Flag);
        CheckPong(Assert.Single(Send(peer, "127.0.0.2:4000", Ping(Id), challenge)), "127.0.0.2:4000");

        // The peer has new keys, which the session for its first address does not have.
        Assert.Equal(PacketFlag.WhoAreYou, Assert.Single(Send(peer, "127.0.0.1:4000", Ping(Id))).Flag);
    }

    [Fact]
    public void Pending_challenge_is_repeated_and_an_expired_one_is_replaced()
    {
        using ScriptedPeer peer = new(2, _node.Record);
        ReceivedPacket first = Assert.Single(Send(peer, "127.0.0.1:4000", Ping(Id)));
        ReceivedPacket second = Assert.Single(Send(peer, "127.0.0.1:4000", Ping(Id)));
        Assert.Equal(first.Head, second.Head);
        Assert.Equal(first.Nonce, second.Nonce);

        _now += TimeSpan.FromSeconds(1);
        Assert.NotEqual(first.Head, Assert.Single(Send(peer, "127.0.0.1:4000", Ping(Id))).Head);
        Assert.Empty(Send(peer, "127.0.0.1:4000", Ping(Id), first));
    }

    [Fact]
    public void Talk_request_gets_an_empty_response()
    {
        using ScriptedPeer peer = new(2, _node.Record);
        foreach (RequestId id in (RequestId[])[Id, default])
        {
            byte[] start = Convert.FromHexString(id == default ? "05d0808d" : "05d484000000078d");
            byte[] request = [.. start, .. "test-protocol"u8, 0x80];
            ReceivedPacket answer = Request(peer, "127.0.0.1:4000", request);
            Assert.Equal((MessageType.TalkResponse, id), (answer.Type, answer.Open().Id));
            Assert.Equal(0x80, answer.Message[^1]);
        }
    }

    [Fact]
    public void Find_node_with_distance_zero_returns_our_record()
    {
        using ScriptedPeer peer = new(2, _node.Record);
        Assert.Equal([_node.Record.ToString()], Records(Request(peer, "127.0.0.1:4000", FindNode(0))));
    }

    [Fact]
    public void Find_node_returns_only_nodes_that_have_responded_and_that_the_requester_can_reach()
    {
        ScriptedPeer[] bystanders =
            [.. Enumerable.Range(10, 5).Select(n => new ScriptedPeer(n, _node.Record, $"127.0.0.1:{4000 + n}"))];
        foreach (ScriptedPeer bystander in bystanders) Request(bystander, bystander.Record.GetUdp()!.ToString(), Ping(Id));
        int[] distances = [.. bystanders.Select(b => NodeDistance.Between(b.Id, _node.Record.Id).Bits).Distinct()];
        using ScriptedPeer asker = new(3, _node.Record);
        Assert.Empty(Records(Request(asker, "127.0.0.1:4000", FindNode(distances))));

        HashSet<string> answered = [];
        Queue<Datagram> requests = new();
        for (int i = 0; i < 100 || requests.Count > 0; i++)
        {
            _now += TimeSpan.FromMilliseconds(10);
            _node.Tick(_now).ForEach(requests.Enqueue);
            if (!requests.TryDequeue(out Datagram? request)) continue;
            ScriptedPeer bystander = bystanders.Single(b => b.Record.GetUdp()!.Equals(request.To.ToEndPoint()));
            MessageReader asked = bystander.Read(request.Bytes).Open();
            byte[] answer = asked.Type == MessageType.Ping
                ? MessageWriter.Pong(asked.Id, 1, _node.Address) : MessageWriter.Nodes(asked.Id, 1, []);
            Datagram reply = new(request.To, _node.Address, bystander.Write(answer));
            _node.Receive(reply, _now).ForEach(requests.Enqueue);
            answered.Add(bystander.Record.ToString());
        }

        Assert.Equal(bystanders.Length, answered.Count);
        Assert.Equal(answered.Order(), Records(Request(asker, "127.0.0.1:4000", FindNode(distances))).Order());

        // These addresses are useless to a requester on the public internet.
        Assert.Empty(Records(Request(asker, "8.8.8.8:4000", FindNode(distances))));
        foreach (ScriptedPeer bystander in bystanders) bystander.Dispose();
    }

    private static byte[] Ping(RequestId id) => MessageWriter.Ping(id, 1);

    private static byte[] FindNode(params int[] distances) => MessageWriter.FindNode(Id, distances);

    private static void CheckPong(ReceivedPacket answer, string address)
    {
        MessageReader pong = answer.Open();
        Assert.Equal((MessageType.Pong, Id), (pong.Type, pong.Id));
        Assert.True(pong.TryReadSeq(out _));
        Assert.True(pong.TryReadAddress(out UdpAddress seen));
        Assert.Equal(address, seen.ToString());
    }

    private static List<string> Records(ReceivedPacket answer)
    {
        MessageReader nodes = answer.Open();
        Assert.Equal(MessageType.Nodes, nodes.Type);
        Assert.True(nodes.TryReadNodes(out ulong total, out RlpReader records));
        Assert.Equal(1ul, total);
        List<string> texts = [];
        while (!records.IsEnd)
        {
            ReadOnlySpan<byte> before = records.Rest;
            Assert.True(records.TryReadList(out _));
            Assert.True(NodeRecord.TryRead(before[..^records.Rest.Length], out NodeRecord? record));
            texts.Add(record.ToString());
        }

        return texts;
    }

    /// <summary>Sends a request, performs a handshake if challenged, and returns the response.</summary>
    private ReceivedPacket Request(ScriptedPeer peer, string from, byte[] message)
    {
        ReceivedPacket answer = Assert.Single(Send(peer, from, message));
        return answer.Flag == PacketFlag.WhoAreYou ? Assert.Single(Send(peer, from, message, answer)) : answer;
    }

    private ReceivedPacket[] Send(ScriptedPeer peer, string from, byte[] message, ReceivedPacket? challenge = null)
    {
        UdpAddress address = UdpAddress.From(IPEndPoint.Parse(from));
        List<Datagram> sent = _node.Receive(new Datagram(address, _node.Address, peer.Write(message, challenge)), _now);
        Assert.All(sent, d => Assert.Equal(address, d.To));
        return [.. sent.Select(d => peer.Read(d.Bytes))];
    }
}
