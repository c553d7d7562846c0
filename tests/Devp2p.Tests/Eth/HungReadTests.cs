using OpSync.Codec.Primitives;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit;
using OpSync.PeerKit.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

/// <summary>A peer has filled the response queue, and the block read for its first request never ends.</summary>
public sealed class HungReadTests
{
    private const int PingId = 2;
    private const int PongId = 3;

    /// <summary>One request is being served, and 32 are queued.</summary>
    private const int AcceptedRequests = 33;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Node_stops_while_a_request_waits_for_the_full_queue()
    {
        NodeRig rig = new(new HungBlocks());
        (ScriptedPeer script, _) = await OverfillQueueAsync(rig);

        Task stopping = rig.Node.DisposeAsync().AsTask();

        Assert.Equal(DisconnectReason.ClientQuitting, await script.ReadReasonAsync());
        await stopping.WaitAsync(TestTime.Max, Token);
        await rig.DisposeAsync();   // not after a failure, because it would hang too
    }

    [Fact]
    public async Task Peer_is_disconnected_and_its_slot_released_after_the_queue_was_full_for_30_seconds()
    {
        NodeRig rig = new(new HungBlocks());
        (ScriptedPeer script, EthPeer peer) = await OverfillQueueAsync(rig);
        await rig.Time.WhenArmedAsync(4, Token);   // node, connection, range announcement and the queue's timeout

        rig.Time.Advance(TimeSpan.FromSeconds(29));
        Assert.Null(peer.End);
        rig.Time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(DisconnectReason.TooManyPeers, await script.ReadReasonAsync());
        await TestTime.SpinUntilAsync(() => rig.Node.Peers.Count == 0);
        await rig.DisposeAsync();
    }

    /// <summary>Returns once the node has read a request for which the queue has no place.</summary>
    private static async Task<(ScriptedPeer Script, EthPeer Peer)> OverfillQueueAsync(NodeRig rig)
    {
        (ScriptedPeer script, EthPeer peer) = await rig.ConnectAsync();
        byte[] request = new HeadersQuery(1, null, 1).Write(1);
        for (int i = 0; i < AcceptedRequests; i++) await NodeRig.SendAsync(script, EthMessageId.GetBlockHeaders, request);

        // The pong shows that the node has read those requests.
        await script.SendAsync(PingId, "c0");
        Assert.Equal(PongId, (await script.ReadAsync()).Id);

        // Reading a request resets the idle time.
        rig.Time.Advance(TimeSpan.FromMilliseconds(1));
        await NodeRig.SendAsync(script, EthMessageId.GetBlockHeaders, request);
        await TestTime.SpinUntilAsync(() => peer.IdleFor == TimeSpan.Zero);
        return (script, peer);
    }

    /// <summary>Ignores cancellation, as the stores do once a read has started.</summary>
    private sealed class HungBlocks : IEthBlocks
    {
        public ServedBlockRange Served => DevnetFile.Blocks.Served;

        public ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder response, CancellationToken cancellationToken) =>
            new(new TaskCompletionSource().Task);

        public ValueTask ReadBodiesAsync(
            ReadOnlyMemory<Hash32> hashes, EthResponseBuilder response, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
