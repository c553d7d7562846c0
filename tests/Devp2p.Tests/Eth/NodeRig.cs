using System.Collections.Concurrent;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit;
using OpSync.PeerKit.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

/// <summary>An in-memory node on a fake clock, with scripted peers.</summary>
internal sealed class NodeRig : IEthObserver, IAsyncDisposable
{
    public const int FirstId = 0x10;

    private static readonly Capability Eth = new(EthProtocol.Name, EthProtocol.Version);

    private readonly List<ScriptedPeer> _peers = [];

    public NodeRig(IEthBlocks? blocks = null, EthNodeOptions? options = null, FakeTime? time = null)
    {
        Time = time ?? new FakeTime();
        Node = new EthNode(
            options ?? new EthNodeOptions(),
            Key,
            DevnetFile.Genesis.Chain,
            blocks ?? DevnetFile.Blocks,
            this,
            NullLogger.Instance,
            Time);
    }

    public FakeTime Time { get; }

    public NodeKey Key { get; } = NodeKey.Create();

    public EthNode Node { get; }

    /// <summary>Observer notifications: a connected peer, or how a connection ended.</summary>
    public ConcurrentQueue<object> Notifications { get; } = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The Status of a peer that has the whole chain.</summary>
    public static EthStatus Status => DevnetFile.Genesis.Chain.StatusOf(DevnetFile.Blocks.Served);

    /// <summary>Runs the handshake from a scripted peer.</summary>
    public async Task<(ScriptedPeer Peer, Task<ConnectResult> Accepting)> DialAsync(NodeKey? key = null)
    {
        InMemoryDuplex duplex = new(capacity: 1 << 20);
        Task<ConnectResult> accepting = Node.AcceptAsync(duplex.Left).AsTask();
        ScriptedPeer peer = await ScriptedPeer.DialAsync(duplex.Right, Key.PublicKey, key);
        _peers.Add(peer);
        return (peer, accepting);
    }

    /// <summary>Connects a scripted peer to the node.</summary>
    public async Task<(ScriptedPeer Script, EthPeer Peer)> ConnectAsync(EthStatus? status = null)
    {
        (ScriptedPeer script, Task<ConnectResult> accepting) = await DialAsync();
        await script.GreetAsync(Eth);
        await SendStatusAsync(script, status ?? Status);
        Assert.Equal(FirstId, (await script.ReadAsync()).Id);
        ConnectResult result = await accepting;
        Assert.Null(result.End);
        return (script, result.Peer!);
    }

    public static Task SendStatusAsync(ScriptedPeer script, EthStatus status) =>
        SendAsync(script, EthMessageId.Status, status.ToRlp());

    public static Task SendAsync(ScriptedPeer script, EthMessageId id, byte[] message) =>
        script.SendAsync(FirstId + (int)id, message);

    /// <summary>Reads the node's next response: its request ID and items.</summary>
    public static async Task<(ulong Id, byte[][] Items)> ReadAnswerAsync(ScriptedPeer script, EthMessageId expected)
    {
        (int id, byte[] message) = await script.ReadAsync();
        Assert.Equal(FirstId + (int)expected, id);
        RlpReader reader = new(message);
        Assert.True(reader.TryReadList(out RlpReader outer));
        Assert.True(outer.TryReadUInt64(out ulong requestId));
        Assert.True(outer.TryReadList(out RlpReader list));
        Assert.True(outer.IsEnd);
        List<byte[]> items = [];
        while (!list.IsEnd)
        {
            ReadOnlySpan<byte> before = list.Rest;
            Assert.True(list.TryReadList(out _));
            items.Add(before[..^list.Rest.Length].ToArray());
        }

        return (requestId, [.. items]);
    }

    public void Connected(EthPeer peer) => Notifications.Enqueue(peer);

    public void Ended(EthPeer peer, ConnectionEnd end) => Notifications.Enqueue(end);

    public async ValueTask DisposeAsync()
    {
        foreach (ScriptedPeer peer in _peers) peer.Dispose();
        await Node.DisposeAsync();
        Key.Dispose();
    }
}
