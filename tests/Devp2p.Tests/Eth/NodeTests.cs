using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Records;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit;
using OpSync.PeerKit.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

public class NodeTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly Capability Eth = new("eth", 69);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Empty_node_fetches_the_whole_chain_from_another()
    {
        await using NodeRig server = new();
        await using NodeRig client = new(new WindowBlocks(0, 0), time: server.Time);
        EthPeer peer = await PairAsync(client, server);
        Assert.Equal(460UL, peer.Range.Latest);

        HeadersQuery query = new(0, DevnetFile.Blocks.Served.LastHash, DevnetBlocks.Last, 0, IsDownwards: true);
        using EthReply headers = await peer.GetHeadersAsync(query, Timeout, Token);
        Assert.True(query.TryMatch(headers.Items!, out var facts));
        Assert.Equal(1UL, facts[^1].Number);

        using EthReply bodies = await peer.GetBodiesAsync(facts.Select(static header => header.Hash).ToArray(), Timeout, Token);
        BodyMatcher matcher = new([.. Enumerable.Range(0, headers.Items!.Count).Select(i => headers.Items[i])]);
        for (int i = 0; i < bodies.Items!.Count; i++)
        {
            Assert.True(matcher.TryTake(bodies.Items[i].Span, out int index, out JoinedBlock block));
            Assert.Equal(i, index);
            Assert.Equal(facts[i].Hash, block.Hash);
        }

        Assert.Equal(DevnetBlocks.Last, bodies.Items.Count);
        Assert.Same(peer, client.Notifications.First());
    }

    [Fact]
    public async Task Inbound_peer_gets_the_blocks_and_peer_slots_of_the_chain_in_its_Status()
    {
        await using NodeRig rig = new();
        EthChain other = DevnetFile.Genesis.Chain with { NetworkId = 7 };
        WindowBlocks blocks = new(0, 9);
        await using EthNode second = new(
            new EthNodeOptions { InboundMax = 1, InboundKeptForBehind = 0 }, rig.Key, other, blocks, null, NullLogger.Instance,
            rig.Time);
        rig.Node.Others = [second];

        (_, EthPeer first) = await rig.ConnectAsync();
        (ScriptedPeer script, EthPeer peer) = await rig.ConnectAsync(NodeRig.Status with { NetworkId = 7 });
        using ScriptedPeer client = script;   // closes before the node sends Disconnect
        Assert.Same(first, Assert.Single(rig.Node.Peers));
        Assert.Same(peer, Assert.Single(second.Peers));
        HeadersQuery query = new(9, null, 1);
        await NodeRig.SendAsync(script, EthMessageId.GetBlockHeaders, query.Write(1));
        (_, byte[][] items) = await NodeRig.ReadAnswerAsync(script, EthMessageId.BlockHeaders);
        Assert.Equal(WindowBlocks.HashOf(9), Keccak256.Hash(Assert.Single(items)));

        // The other chain has its own slots.
        (ScriptedPeer late, Task<ConnectResult> accepting) = await rig.DialAsync();
        await late.GreetAsync(new Capability(EthProtocol.Name, EthProtocol.Version));
        await NodeRig.SendStatusAsync(late, NodeRig.Status with { NetworkId = 7 });
        Assert.Equal(DisconnectReason.TooManyPeers, await late.ReadReasonAsync());
        Assert.Equal(EndCause.NoPlace, (await accepting).End!.Cause);
        Assert.Same(first, Assert.Single(rig.Node.Peers));
    }

    [Theory]
    [InlineData(7, true)]
    [InlineData(8, false)]
    public async Task Dialed_peer_gets_our_Status_for_its_chain_or_a_disconnect_if_we_do_not_serve_it(ulong network, bool isOurs)
    {
        await using NodeRig rig = new();
        EthChain other = DevnetFile.Genesis.Chain with { NetworkId = 7 };
        await using EthNode second = new(
            new EthNodeOptions(), rig.Key, other, new WindowBlocks(0, 9), null, NullLogger.Instance, rig.Time);
        rig.Node.Others = [second];
        using NodeKey key = NodeKey.Create();
        InMemoryDuplex duplex = new(capacity: 1 << 20);
        Task<ConnectResult> dialling = rig.Node.DialAsync(
            key.PublicKey, _ => new ValueTask<Stream?>(duplex.Left), Token).AsTask();
        using ScriptedPeer client = await ScriptedPeer.AcceptAsync(duplex.Right, key);
        await client.GreetAsync(Eth);
        await NodeRig.SendStatusAsync(client, NodeRig.Status with { NetworkId = network });

        (int id, byte[] message) = await client.ReadAsync();
        if (isOurs)
        {
            Assert.True(EthStatus.TryRead(message, out EthStatus ours));
            Assert.Equal((NodeRig.FirstId, network, 9UL), (id, ours.NetworkId, ours.Range.Latest));
            Assert.Same((await dialling).Peer, Assert.Single(second.Peers));
        }
        else
        {
            Assert.Equal((1, DisconnectReason.SubprotocolError), (id, DisconnectMessage.Read(message)));
            client.HangUp();
            Assert.Equal(EndCause.OtherChain, (await dialling).End!.Cause);
        }

        Assert.Empty(rig.Node.Peers);
    }

    [Fact]
    public async Task Stopping_node_sends_a_disconnect()
    {
        await using NodeRig server = new();
        await using NodeRig client = new(time: server.Time);
        EthPeer peer = await PairAsync(client, server);
        await server.Node.DisposeAsync();
        await client.Node.DisposeAsync();
        Assert.Equal(new ConnectionEnd(EndCause.Disconnected, DisconnectReason.ClientQuitting), peer.End);
        Assert.Equal([peer, peer.End!], client.Notifications);
        Assert.Equal(client.Time.GetUtcNow().AddSeconds(35), client.Node.FindDialRecord(server.Key.PublicKey.Id)!.DialAfter);
    }

    [Theory]
    [InlineData("version", EndCause.BadMessage)]
    [InlineData("network", EndCause.OtherChain)]
    [InlineData("genesis", EndCause.OtherChain)]
    [InlineData("forks", EndCause.OtherForks)]
    [InlineData("range", EndCause.BadMessage)]
    [InlineData("message", EndCause.BadMessage)]
    public async Task Incompatible_peer_is_disconnected_before_we_send_our_Status(string part, EndCause expected)
    {
        await using NodeRig rig = new();
        (ScriptedPeer script, Task<ConnectResult> accepting) = await rig.DialAsync();
        await script.GreetAsync(Eth);
        EthStatus status = NodeRig.Status;
        if (part == "message") await script.SendAsync(NodeRig.FirstId + 1, "c0");
        else await NodeRig.SendStatusAsync(script, part switch
        {
            "version" => status with { Version = 68 },
            "network" => status with { NetworkId = 10 },
            "genesis" => status with { Genesis = default },
            "forks" => status with { ForkId = new ForkId(0xac57e880, 0) },
            _ => status with { Range = new EthRange(3, 2, status.Genesis) },
        });

        // reth bans our address for 12 hours if we send another chain's Status.
        (int id, byte[] reason) = await script.ReadAsync();
        Assert.Equal((1, DisconnectReason.SubprotocolError), (id, DisconnectMessage.Read(reason)));
        script.HangUp();
        Assert.Equal(expected, (await accepting).End!.Cause);
        Assert.Empty(rig.Notifications);
    }

    [Theory]
    [InlineData(0xeae8062cu, 0UL)]
    [InlineData(0x22e15a71u, 1797609693UL)]   // an empty node
    [InlineData(0xeae8062cu, 1999999999UL)]   // knows a hardfork that we do not
    public async Task Peer_with_a_current_or_past_fork_id_or_an_unknown_next_hardfork_is_accepted(uint hash, ulong next)
    {
        await using NodeRig rig = new();
        (_, EthPeer peer) = await rig.ConnectAsync(NodeRig.Status with { ForkId = new ForkId(hash, next) });
        Assert.Equal(next, peer.ForkId.Next);
        Assert.Equal("scripted", peer.ClientName);
        Assert.True(peer.IsInbound);
    }

    [Fact]
    public async Task Peer_without_eth_69_is_disconnected_as_useless()
    {
        await using NodeRig rig = new();
        (ScriptedPeer script, Task<ConnectResult> accepting) = await rig.DialAsync();
        await script.GreetAsync(new Capability("eth", 68));
        Assert.Equal(DisconnectReason.UselessPeer, await script.ReadReasonAsync());
        Assert.Equal(EndCause.NoCommonProtocol, (await accepting).End!.Cause);
    }

    [Fact]
    public async Task Node_at_capacity_sends_disconnect_instead_of_hello()
    {
        await using NodeRig rig = new(options: new EthNodeOptions { InboundMax = 2, InboundKeptForBehind = 1 });
        (ScriptedPeer first, _) = await rig.ConnectAsync();

        // The remaining slot is reserved for a lagging client, and this one is synced.
        (ScriptedPeer second, Task<ConnectResult> accepting) = await rig.DialAsync();
        await second.GreetAsync(Eth);
        await NodeRig.SendStatusAsync(second, NodeRig.Status);
        await second.ReadAsync();
        Assert.Equal(DisconnectReason.TooManyPeers, await second.ReadReasonAsync());
        Assert.Equal(EndCause.NoPlace, (await accepting).End!.Cause);

        // Another peer is in its handshake, so there is no slot at all.
        await rig.DialAsync();
        (ScriptedPeer fourth, accepting) = await rig.DialAsync();
        (int id, byte[] payload) = await fourth.ReadAsync();
        Assert.Equal((1, DisconnectReason.TooManyPeers), (id, DisconnectMessage.Read(payload)));
        fourth.HangUp();
        Assert.Equal(EndCause.NoPlace, (await accepting).End!.Cause);
        Assert.Null(rig.Node.Peers.Single().End);
        first.HangUp();
    }

    [Fact]
    public async Task Idle_peer_is_evicted_for_a_new_one()
    {
        await using NodeRig rig = new(options: new EthNodeOptions
        {
            InboundMax = 1,
            InboundKeptForBehind = 0,
            Rlpx = new RlpxOptions { QuietMax = TimeSpan.FromDays(1), PingAfter = TimeSpan.FromHours(1) },
        });
        (ScriptedPeer first, EthPeer idle) = await rig.ConnectAsync();
        rig.Time.Advance(TimeSpan.FromMinutes(10));
        Task<DisconnectReason> leaving = first.ReadReasonAsync();
        (_, EthPeer peer) = await rig.ConnectAsync();
        Assert.Equal(DisconnectReason.TooManyPeers, await leaving);
        Assert.Equal(EndCause.NoPlace, idle.End!.Cause);
        Assert.Same(peer, rig.Node.Peers.Single());
    }

    [Fact]
    public async Task Slow_inbound_handshake_times_out()
    {
        await using NodeRig rig = new();
        InMemoryDuplex duplex = new();
        Task<ConnectResult> accepting = rig.Node.AcceptAsync(duplex.Left).AsTask();
        await rig.Time.WhenArmedAsync(2, Token);   // the node and the handshake
        rig.Time.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(EndCause.TooSlow, (await accepting).End!.Cause);

        (ScriptedPeer script, accepting) = await rig.DialAsync();
        await script.GreetAsync(Eth);
        await rig.Time.WhenArmedAsync(4, Token);
        rig.Time.Advance(TimeSpan.FromSeconds(10));
        Assert.Equal(EndCause.TooSlow, (await accepting).End!.Cause);
    }

    [Fact]
    public async Task Inbound_handshakes_over_the_limit_are_closed_immediately()
    {
        await using NodeRig rig = new(options: new EthNodeOptions { HandshakesMax = 1 });
        InMemoryDuplex first = new(), second = new();
        Task<ConnectResult> accepting = rig.Node.AcceptAsync(first.Left).AsTask();
        Assert.Equal(EndCause.NoPlace, (await rig.Node.AcceptAsync(second.Left)).End!.Cause);
        Assert.Equal(0, await second.Right.ReadAsync(new byte[1], Token));
        first.Right.Dispose();
        Assert.Equal(EndCause.HungUp, (await accepting).End!.Cause);
    }

    [Fact]
    public async Task Oldest_pending_handshake_of_a_crowded_subnet_is_evicted_for_another_subnet()
    {
        await using NodeRig rig = new(options: new EthNodeOptions { HandshakesMax = 3 });
        InMemoryDuplex[] peers = [new(), new(), new()];
        Task<ConnectResult>[] accepting = [.. peers.Select(
            (duplex, i) => rig.Node.AcceptAsync(duplex.Left, IPAddress.Parse($"20.0.0.{i}")).AsTask())];
        InMemoryDuplex another = new(), other = new();
        Assert.Equal(EndCause.NoPlace, (await rig.Node.AcceptAsync(another.Left, IPAddress.Parse("20.0.0.9"))).End!.Cause);
        Task<ConnectResult> first = rig.Node.AcceptAsync(other.Left, IPAddress.Parse("20.0.1.1")).AsTask();
        Assert.Equal(EndCause.HungUp, (await accepting[0]).End!.Cause);
        Assert.False(first.IsCompleted || accepting[1].IsCompleted || accepting[2].IsCompleted);
        foreach (InMemoryDuplex duplex in (InMemoryDuplex[])[.. peers, other]) duplex.Right.Dispose();
        await first;
    }

    [Fact]
    public async Task Large_messages_are_accepted_only_from_peers_that_were_sent_a_request()
    {
        await using NodeRig rig = new();
        byte[] large = new byte[EthProtocol.UnsolicitedSizeMax + 1];
        large[0] = 0xc0;
        (ScriptedPeer asked, EthPeer peer) = await rig.ConnectAsync();
        Task<EthReply> asking = peer.GetHeadersAsync(new HeadersQuery(1, null, 1), Timeout, Token).AsTask();
        await asked.ReadAsync();
        await asked.SendAsync(NodeRig.FirstId + (int)EthMessageId.Transactions, large);
        asked.HangUp();
        Assert.Equal(EthOutcome.Ended, (await asking).Outcome);
        Assert.Equal(EndCause.HungUp, peer.End!.Cause);

        (ScriptedPeer untrusted, peer) = await rig.ConnectAsync();
        await untrusted.SendAsync(NodeRig.FirstId + (int)EthMessageId.Transactions, large);
        Assert.Equal(DisconnectReason.BreachOfProtocol, await untrusted.ReadReasonAsync());
        Assert.Equal(EndCause.TooLarge, peer.End!.Cause);
    }

    [Fact]
    public async Task Node_is_not_dialed_twice_or_by_itself()
    {
        await using NodeRig rig = new();
        await using NodeRig client = new(time: rig.Time);
        await PairAsync(client, rig);
        foreach (NodeKey key in new[] { client.Key, rig.Key })
        {
            ConnectResult result =
                await client.Node.DialAsync(key.PublicKey, static _ => throw new InvalidOperationException(), Token);
            Assert.Equal(EndCause.Duplicate, result.End!.Cause);
        }
    }

    [Fact]
    public async Task Duplicate_and_self_connections_are_rejected()
    {
        await using NodeRig rig = new();
        (ScriptedPeer first, _) = await rig.ConnectAsync();
        foreach ((NodeKey key, DisconnectReason reason) in new[]
        {
            (first.Key, DisconnectReason.AlreadyConnected), (rig.Key, DisconnectReason.SelfConnection),
        })
        {
            (ScriptedPeer second, Task<ConnectResult> accepting) = await rig.DialAsync(key);
            Assert.Equal(reason, await second.ReadReasonAsync());
            Assert.Equal(EndCause.Duplicate, (await accepting).End!.Cause);
        }
    }

    [Fact]
    public async Task Failed_dial_is_recorded()
    {
        await using NodeRig rig = new();
        using NodeKey key = NodeKey.Create();
        ConnectResult result = await rig.Node.DialAsync(key.PublicKey, _ => new ValueTask<Stream?>((Stream?)null), Token);
        Assert.Equal(EndCause.Unreachable, result.End!.Cause);
        Assert.Equal(1, rig.Node.FindDialRecord(key.PublicKey.Id)!.Failures);
    }

    [Fact]
    public async Task Client_that_needs_blocks_older_than_ours_is_disconnected()
    {
        await using NodeRig rig = new(new WindowBlocks(400, 460));
        (ScriptedPeer script, EthPeer peer) = await rig.ConnectAsync();
        await AskAsync(script, new HeadersQuery(460, null, 512, 0, IsDownwards: true));
        Assert.Equal(DisconnectReason.TooManyPeers, await script.ReadReasonAsync());
        Assert.Equal(EndCause.AskedTooFarBack, peer.End!.Cause);
    }

    /// <summary>op-geth requests 512 headers in descending order, however few remain.</summary>
    [Fact]
    public async Task Descending_header_request_is_served_down_to_block_1_if_genesis_is_not_stored()
    {
        await using NodeRig rig = new(new WindowBlocks(1, 460));
        (ScriptedPeer script, _) = await rig.ConnectAsync();
        await AskAsync(script, new HeadersQuery(100, null, 512, 0, IsDownwards: true));
        (_, byte[][] headers) = await NodeRig.ReadAnswerAsync(script, EthMessageId.BlockHeaders);
        Assert.Equal(100, headers.Length);
    }

    [Fact]
    public async Task Peer_receives_a_block_range_update_after_new_blocks_are_stored()
    {
        WindowBlocks blocks = new(0, 400);
        await using NodeRig rig = new(blocks);
        (ScriptedPeer script, _) = await rig.ConnectAsync();
        blocks.Last = 440;
        await TestTime.SpinUntilAsync(() => rig.Time.PeriodicTimersCreated >= 3);   // node, connection and range announcement
        rig.Time.Advance(TimeSpan.FromSeconds(10));
        (int id, byte[] message) = await script.ReadAsync();
        Assert.Equal(0x21, id);
        Assert.True(EthRange.TryRead(message, out EthRange range));
        Assert.Equal(new EthRange(0, 440, WindowBlocks.HashOf(440)), range);
    }

    [Fact]
    public async Task Stored_range_is_polled_at_the_start_and_then_once_a_minute_without_peers()
    {
        BrokenBlocks blocks = new();
        await using NodeRig rig = new(blocks);
        rig.Time.Advance(TimeSpan.FromSeconds(121));
        Assert.Equal(3, blocks.Looks);
    }

    [Fact]
    public async Task New_peer_is_sent_the_current_range_although_it_was_not_polled()
    {
        await using NodeRig server = new(new BrokenBlocks { IsOutdated = true });
        await using NodeRig client = new(new WindowBlocks(0, 0), time: server.Time);
        Assert.Equal(460UL, (await PairAsync(client, server)).Range.Latest);
    }

    [Fact]
    public async Task Storage_error_while_serving_headers_disconnects_the_peer_with_TooManyPeers()
    {
        await using NodeRig rig = new(new BrokenBlocks());
        (ScriptedPeer script, _) = await rig.ConnectAsync();
        await AskAsync(script, new HeadersQuery(1, null, 1));
        Assert.Equal(DisconnectReason.TooManyPeers, await script.ReadReasonAsync());
    }

    private static Task AskAsync(ScriptedPeer script, HeadersQuery query) =>
        NodeRig.SendAsync(script, EthMessageId.GetBlockHeaders, query.Write(1));

    private static async Task<EthPeer> PairAsync(NodeRig client, NodeRig server)
    {
        InMemoryDuplex duplex = new(capacity: 1 << 20);
        Task<ConnectResult> accepting = server.Node.AcceptAsync(duplex.Right).AsTask();
        Task<ConnectResult> dialling =
            client.Node.DialAsync(server.Key.PublicKey, _ => new ValueTask<Stream?>(duplex.Left), Token).AsTask();

        // Each side waits for the other to send first. Each has timers for the node, the connection, the Status timeout and that
        // wait.
        await client.Time.WhenArmedAsync(8, Token);
        client.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Null((await accepting).End);
        return (await dialling).Peer!;
    }

    private sealed class BrokenBlocks : IEthBlocks
    {
        public int Looks { get; private set; }

        /// <summary>True to report only genesis until the next refresh.</summary>
        public bool IsOutdated { get; set; }

        public ServedBlockRange Served
        {
            get
            {
                Looks++;
                return IsOutdated ? new WindowBlocks(0, 0).Served : DevnetFile.Blocks.Served;
            }
        }

        public Task RefreshAsync()
        {
            IsOutdated = false;
            return Task.CompletedTask;
        }

        public ValueTask ReadHeadersAsync(HeadersQuery query, EthResponseBuilder answer, CancellationToken cancellationToken) =>
            throw new IOException("disk");

        public ValueTask ReadBodiesAsync(
            ReadOnlyMemory<Hash32> hashes, EthResponseBuilder answer, CancellationToken cancellationToken) =>
            throw new IOException("disk");

        public ValueTask<ulong?> FindNumberAsync(Hash32 hash, CancellationToken cancellationToken) =>
            throw new IOException("disk");
    }
}
