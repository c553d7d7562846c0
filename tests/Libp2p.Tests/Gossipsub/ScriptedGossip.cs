using System.Buffers;
using System.Threading.Channels;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Protocols.Gossipsub;
using OpSync.Libp2p.Streams;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Tests.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Gossipsub;

/// <summary>A peer that sends scripted frames and either reads everything it is sent or nothing.</summary>
internal sealed class ScriptedGossip : IAsyncDisposable
{
    public const string Protocol = "/meshsub/1.2.0";

    private readonly Node _node;
    private readonly Channel<GossipRpc> _received = Channel.CreateBounded<GossipRpc>(1_000);
    private readonly PeerId _other;

    private ScriptedGossip(Node node, PeerId other) => (_node, _other) = (node, other);

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    public PeerId Id => _node.Id;

    public static async Task<ScriptedGossip> StartAsync(GossipNode with, bool reads = true)
    {
        ScriptedGossip peer = new(await Node.StartAsync(), with.Id);
        ProtocolHandler idle = static (_, cancellationToken) => new ValueTask(Task.Delay(Timeout.Infinite, cancellationToken));
        peer._node.Swarm.Handle(Protocol, reads ? peer.ReadAsync : idle);
        Assert.True((await peer._node.Swarm.DialAsync(with.Id, [with.Swarm.ListenAddresses[0]], Ct)).IsConnected);
        return peer;
    }

    /// <summary>Opens a stream and subscribes.</summary>
    public async Task<Libp2pStream> OpenAsync(GossipNode to)
    {
        OpenResult open = await _node.Swarm.OpenStreamAsync(to.Id, [Protocol], Ct);
        Assert.True(open.IsOpened);
        await SendAsync(open.Stream, new GossipCommand.Subscription(to.Id, GossipNode.Topic, IsOn: true));
        return open.Stream;
    }

    public static ValueTask SendAsync(Libp2pStream stream, GossipCommand.Notify command)
    {
        GossipRpcWriter writer = new();
        writer.Add(command);
        return stream.WriteAsync(writer.Take(), Ct);
    }

    /// <summary>Returns the next frame that matches a predicate.</summary>
    public async Task<GossipRpc> ReceiveAsync(Func<GossipRpc, bool> isIt)
    {
        GossipRpc rpc;
        do rpc = await _received.Reader.ReadAsync(Ct);
        while (!isIt(rpc));
        return rpc;
    }

    /// <summary>Waits until the other side resets a stream.</summary>
    public static Task WhenResetAsync(Libp2pStream stream) => Assert.ThrowsAnyAsync<IOException>(
        async () => await stream.ReadExactlyAsync(new byte[1], Ct));

    public async ValueTask DisposeAsync()
    {
        _node.Swarm.Disconnect(_other, "test");   // otherwise the swarm waits for the stream being read
        await _node.DisposeAsync();
    }

    private async ValueTask ReadAsync(InboundStream request, CancellationToken cancellationToken)
    {
        byte[] prefix = new byte[Uvarint.SizeMax];
        while (true)
        {
            int size = 0;
            ulong length;
            do await request.Stream.ReadExactlyAsync(prefix.AsMemory(size++, 1), cancellationToken);
            while (Uvarint.Read(prefix.AsSpan(0, size), out length, out _) == OperationStatus.NeedMoreData);
            byte[] body = new byte[length];
            await request.Stream.ReadExactlyAsync(body, cancellationToken);
            Assert.Equal(GossipRpcVerdict.Ok, GossipRpcReader.Read(body, out GossipRpc rpc));
            _received.Writer.TryWrite(rpc);
        }
    }
}
