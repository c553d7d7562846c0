using System.Buffers;
using System.Text;
using OpSync.Libp2p.Protobuf;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Streams;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>Misbehaving peers that reopen streams, stop reading or send malformed frames.</summary>
public sealed class GossipStreamTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Second_inbound_stream_replaces_the_first_and_subscriptions_are_resent()
    {
        await using GossipNode node = await GossipNode.StartAsync();
        await using ScriptedGossip peer = await ScriptedGossip.StartAsync(node);
        await peer.ReceiveAsync(static rpc => rpc.Subscriptions.Contains((GossipNode.Topic, true)));
        await using Libp2pStream first = await peer.OpenAsync(node);
        await GossipNode.UntilAsync(() => node.Gossip.StatusOf(GossipNode.Topic).Subscribers.Contains(peer.Id));

        await using Libp2pStream second = await peer.OpenAsync(node);
        await ScriptedGossip.WhenResetAsync(first);
        await peer.ReceiveAsync(static rpc => rpc.Subscriptions.Contains((GossipNode.Topic, true)));
        await GossipNode.UntilAsync(() => node.Gossip.StatusOf(GossipNode.Topic).Subscribers.Contains(peer.Id));
        await second.WriteAsync(GossipFrame.Create(default, GossipNode.Topic, "hello"u8).Bytes, Ct);
        Assert.Equal("hello", await node.NextTextAsync());

        // Each new stream makes us resend all subscriptions, so eventually one is rejected and the old one stays.
        List<Libp2pStream> more = [second];
        for (int i = 0; i < 10; i++) more.Add(await peer.OpenAsync(node));
        await ScriptedGossip.WhenResetAsync(more[^1]);
    }

    [Fact]
    public async Task Peer_that_never_reads_does_not_block_other_peers_and_is_removed_from_the_mesh()
    {
        GossipsubOptions options = new()
        {
            GossipSizeMax = 200_000,
            OutboundBytesMax = 400_000,
            OutboundFullTime = TimeSpan.FromSeconds(2),
        };
        await using GossipNode node = await GossipNode.StartAsync(options: options), other = await GossipNode.StartAsync();
        await node.ConnectAsync(other);
        await node.MeshAsync(other);
        await using ScriptedGossip lazy = await ScriptedGossip.StartAsync(node, reads: false);
        await using Libp2pStream stream = await lazy.OpenAsync(node);
        await ScriptedGossip.SendAsync(stream, new GossipCommand.Graft(node.Id, GossipNode.Topic));
        await GossipNode.UntilAsync(() => node.Gossip.StatusOf(GossipNode.Topic).Mesh.Contains(lazy.Id));

        for (int i = 0; i < 20; i++)
        {
            byte[] data = Seeds.Create(i).NextBytes(100_000);
            await node.PublishAsync(data);
            byte[] received = (await other.NextAsync()).Data;
            Assert.True(data.AsSpan().SequenceEqual(received));
        }
        Assert.Contains(lazy.Id, node.Gossip.StatusOf(GossipNode.Topic).Mesh);
        node.Beat(5);
        Assert.Equal([other.Id], node.Gossip.StatusOf(GossipNode.Topic).Mesh);
    }

    [Theory]
    [InlineData("05" + "0a7f000000", GossipFault.MalformedRpc)]   // a part longer than its frame
    [InlineData("ffffffff7f", GossipFault.MalformedRpc)]          // gigabytes
    [InlineData("8000", GossipFault.MalformedRpc)]                // non-minimal length encoding
    [InlineData("0d" + "120d" + "0a00" + "120178" + "22062f626c6f", GossipFault.MalformedRpc)]
    [InlineData("11" + "120f" + "0a00" + "120178" + "2208" + "2f626c6f636b7300", GossipFault.SignedMessage)]
    public async Task Malformed_frame_or_signed_message_is_reported_as_a_peer_fault(string frame, GossipFault fault)
    {
        await using GossipNode node = await GossipNode.StartAsync();
        await using ScriptedGossip peer = await ScriptedGossip.StartAsync(node);
        await using Libp2pStream stream = await peer.OpenAsync(node);
        await stream.WriteAsync(Convert.FromHexString(frame), Ct);
        await GossipNode.UntilAsync(() => !node.Faults.IsEmpty);
        Assert.Equal([(peer.Id, fault)], node.Faults);
        if (fault == GossipFault.MalformedRpc) await ScriptedGossip.WhenResetAsync(stream);
    }

    [Fact]
    public async Task Incomplete_frame_times_out()
    {
        GossipsubOptions options = new() { GossipReadTimeout = TimeSpan.FromSeconds(15) };
        await using GossipNode node = await GossipNode.StartAsync(options: options);
        await using ScriptedGossip peer = await ScriptedGossip.StartAsync(node);
        await using Libp2pStream stream = await peer.OpenAsync(node);
        await stream.WriteAsync(new byte[] { 0xff, 0xff, 0x3f, 0x12 }, Ct);
        Task reset = ScriptedGossip.WhenResetAsync(stream);
        await GossipNode.UntilAsync(() =>
        {
            node.Beat();
            return reset.IsCompleted;
        });
        await reset;
        Assert.Empty(node.Faults);
    }

    [Fact]
    public async Task Batched_and_differently_encoded_messages_are_all_accepted()
    {
        await using GossipNode node = await GossipNode.StartAsync(), other = await GossipNode.StartAsync();
        await node.ConnectAsync(other);
        await node.MeshAsync(other);
        await using ScriptedGossip peer = await ScriptedGossip.StartAsync(node);
        await using Libp2pStream stream = await peer.OpenAsync(node);

        byte[] topic = Field(4, "/blocks"u8), foreign = Field(4, "/x"u8);
        await SendAsync(Field(2, [.. topic, .. Field(2, "a"u8), .. Field(9, "?"u8)]));
        await SendAsync([.. Field(2, [.. Field(2, "b"u8), .. foreign]), .. Field(2, [.. Field(2, "cc"u8), .. topic])]);
        Assert.Equal(["a", "cc"], ((string[])[await other.NextTextAsync(), await other.NextTextAsync()]).Order());

        ValueTask SendAsync(byte[] body) => stream.WriteAsync(new byte[] { (byte)body.Length }.Concat(body).ToArray(), Ct);

        static byte[] Field(int number, ReadOnlySpan<byte> value)
        {
            ArrayBufferWriter<byte> field = new();
            new ProtobufWriter(field).WriteBytes(number, value);
            return field.WrittenSpan.ToArray();
        }
    }

    [Fact]
    public async Task Messages_over_the_validation_limit_are_dropped_and_accepted_when_resent()
    {
        GossipsubOptions options = new() { ValidationsPerPeerMax = 1 };
        await using GossipNode node = await GossipNode.StartAsync(options: options);
        await using ScriptedGossip peer = await ScriptedGossip.StartAsync(node);
        await using Libp2pStream stream = await peer.OpenAsync(node);
        TaskCompletionSource<GossipVerdict> verdict = new();
        int validated = 0;
        node.Validator = (_, _) =>
        {
            Interlocked.Increment(ref validated);
            return new ValueTask<GossipVerdict>(verdict.Task);
        };
        await SendAsync("first");
        await GossipNode.UntilAsync(() => Volatile.Read(ref validated) == 1);
        await SendAsync("second");
        await ScriptedGossip.SendAsync(stream, new GossipCommand.Graft(node.Id, GossipNode.Topic));   // read after it
        await GossipNode.UntilAsync(() => node.Gossip.StatusOf(GossipNode.Topic).Mesh.Contains(peer.Id));
        verdict.SetResult(GossipVerdict.Accept);
        Assert.Equal("first", await node.NextTextAsync());
        Assert.Equal(1, validated);
        ILimitSource limits = node.Gossip;
        await GossipNode.UntilAsync(() => limits.Measure().Single(static u => u.Limit == "ValidationsMax").Used == 0);
        await SendAsync("second");
        Assert.Equal("second", await node.NextTextAsync());

        ValueTask SendAsync(string text) =>
            stream.WriteAsync(GossipFrame.Create(default, GossipNode.Topic, Encoding.ASCII.GetBytes(text)).Bytes, Ct);
    }
}
