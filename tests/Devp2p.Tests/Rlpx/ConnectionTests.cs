using OpSync.Codec.Secp256k1;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit.Rlpx;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Devp2p.Tests.Rlpx;

public sealed class ConnectionTests : IDisposable
{
    private const int FirstId = 0x10;

    private readonly FakeTime _time = new();
    private readonly NodeKey _ours = NodeKey.Create(), _theirs = NodeKey.Create();
    private readonly RlpxOptions _options = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _ours.Dispose();
        _theirs.Dispose();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(int.MaxValue)]
    public async Task Messages_of_any_size_arrive_regardless_of_fragmentation(int readSizeMax)
    {
        (RlpxConnection left, RlpxConnection right) = await PairAsync(new InMemoryDuplex(readSizeMax: readSizeMax));
        int[] sizes = [0, 1, 15, 16, 17, 3_000, 70_000, 1_000_000, RlpxConnection.MessageSizeMax];
        if (readSizeMax == 1) sizes = sizes[..6];
        byte[][] payloads = [.. sizes.Select(static size => Seeds.Create(size).NextBytes(size))];
        payloads[^1].AsSpan().Clear();   // compresses well

        Task sending = SendAllAsync(left);
        Task back = SendAllAsync(right);
        foreach (RlpxConnection connection in new[] { right, left })
        {
            for (int i = 0; i < payloads.Length; i++)
            {
                using RlpxMessage message = await connection.ReadAsync(Token);
                Assert.Equal(FirstId + i, message.Id);
                Assert.True(message.Payload.Span.SequenceEqual(payloads[i]));
            }
        }

        await Task.WhenAll(sending, back);
        await EndAsync(left, right);

        async Task SendAllAsync(RlpxConnection connection)
        {
            for (int i = 0; i < payloads.Length; i++) Assert.True(await connection.SendAsync(FirstId + i, payloads[i], Token));
        }
    }

    [Fact]
    public async Task Connection_closed_repeatedly_keeps_the_first_cause_and_reason()
    {
        (RlpxConnection left, RlpxConnection right) = await PairAsync(new InMemoryDuplex());
        left.Close(EndCause.NoPlace, DisconnectReason.TooManyPeers);
        left.Close(EndCause.Closed, DisconnectReason.Requested);   // the first reason is used
        left.Abort(new ConnectionEnd(EndCause.HungUp));
        Assert.Equal(new ConnectionEnd(EndCause.NoPlace, DisconnectReason.TooManyPeers), left.End);
        await EndAsync(left, right);
    }

    [Fact]
    public async Task Disconnect_reason_arrives_before_the_connection_closes()
    {
        (RlpxConnection left, RlpxConnection right) = await PairAsync(new InMemoryDuplex());
        left.Close(EndCause.NoPlace, DisconnectReason.TooManyPeers);
        Assert.True((await right.ReadAsync(Token)).IsNone);
        Assert.Equal(new ConnectionEnd(EndCause.Disconnected, DisconnectReason.TooManyPeers), right.End);
        Assert.False(await left.SendAsync(FirstId, new byte[1], Token));
        Assert.True((await left.ReadAsync(Token)).IsNone);
        await EndAsync(left, right);
    }

    [Fact]
    public async Task Peer_that_does_not_close_is_dropped_after_a_timeout()
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
        using (peer)
        {
            connection.Close(EndCause.Closed, DisconnectReason.ClientQuitting);
            (int id, byte[] payload) = await peer.ReadAsync();
            Assert.Equal(1, id);
            Assert.Equal(DisconnectReason.ClientQuitting, DisconnectMessage.Read(payload));

            ValueTask<RlpxMessage> reading = connection.ReadAsync(Token);
            await peer.SendAsync(FirstId, "c0");   // no longer read
            Assert.False(reading.IsCompleted);
            _time.Advance(_options.CloseTimeout);
            Assert.True((await reading).IsNone);
            Assert.Equal(-1, (await peer.ReadAsync()).Id);
            await connection.DisposeAsync();
        }
    }

    [Fact]
    public async Task Pings_are_answered_during_a_pending_read_and_not_returned_to_the_caller()
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
        using (peer)
        {
            Task<RlpxMessage> reading = connection.ReadAsync(Token).AsTask();
            for (int i = 0; i < 10; i++)
            {
                await peer.SendAsync(2, "c0");
                (int id, byte[] payload) = await peer.ReadAsync();
                Assert.Equal(3, id);
                Assert.Equal([0xc0], payload);
            }

            peer.HangUp();
            Assert.True((await reading).IsNone);
            Assert.Equal(EndCause.HungUp, connection.End!.Cause);
            await connection.DisposeAsync();
        }
    }

    [Fact]
    public async Task Idle_peer_is_pinged_and_then_dropped()
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
        using (peer)
        {
            Task<RlpxMessage> reading = connection.ReadAsync(Token).AsTask();
            _time.Advance(_options.PingAfter);
            Assert.Equal(2, (await peer.ReadAsync()).Id);
            await peer.SendAsync(3, "c0");
            await peer.SendAsync(FirstId, "c0");
            (await reading).Dispose();   // so the pong was read as well

            reading = connection.ReadAsync(Token).AsTask();
            _time.Advance(_options.PingAfter);
            Assert.Equal(2, (await peer.ReadAsync()).Id);
            _time.Advance(_options.QuietMax - _options.PingAfter);
            Assert.Equal(DisconnectReason.PingTimeout, await peer.ReadReasonAsync());
            Assert.True((await reading).IsNone);
            Assert.Equal(EndCause.Silent, connection.End!.Cause);
            await connection.DisposeAsync();
        }
    }

    [Fact]
    public async Task Peer_that_does_not_read_is_dropped()
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync(new InMemoryDuplex(capacity: 4_096));
        using (peer)
        {
            Task<bool> sending = connection.SendAsync(FirstId, Seeds.Create(1).NextBytes(100_000), Token).AsTask();
            _time.Advance(_options.WriteTimeout);
            Assert.False(await sending);
            Assert.Equal(EndCause.Stalled, connection.End!.Cause);
            Assert.True((await connection.ReadAsync(Token)).IsNone);
            await connection.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(1, "c104", EndCause.Disconnected, DisconnectReason.TooManyPeers)]
    [InlineData(1, "04", EndCause.Disconnected, DisconnectReason.TooManyPeers)]
    [InlineData(1, "c0", EndCause.Disconnected, DisconnectReason.Requested)]
    [InlineData(1, "", EndCause.Disconnected, DisconnectReason.Requested)]
    [InlineData(0, "c0", EndCause.BadMessage, DisconnectReason.BreachOfProtocol)]   // a second Hello
    [InlineData(9, "c0", EndCause.BadMessage, DisconnectReason.BreachOfProtocol)]
    public async Task Disconnect_second_Hello_or_unknown_base_protocol_message_ends_the_connection(
        int id, string payload, EndCause cause, DisconnectReason reason)
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
        using (peer)
        {
            await peer.SendAsync(id, payload);
            Task<RlpxMessage> reading = connection.ReadAsync(Token).AsTask();
            if (cause != EndCause.Disconnected) Assert.Equal(reason, await peer.ReadReasonAsync());
            Assert.True((await reading).IsNone);
            Assert.Equal(new ConnectionEnd(cause, reason), connection.End);
            await connection.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("c104", DisconnectReason.TooManyPeers)]
    [InlineData("04", DisconnectReason.TooManyPeers)]
    [InlineData("80", DisconnectReason.Requested)]
    public async Task Uncompressed_disconnect_reason_is_still_parsed(string payload, DisconnectReason reason)
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
        using (peer)
        {
            await peer.SendAsync(1, payload, isCompressed: false);
            Assert.True((await connection.ReadAsync(Token)).IsNone);
            Assert.Equal(new ConnectionEnd(EndCause.Disconnected, reason), connection.End);
            await connection.DisposeAsync();
        }
    }

    [Theory]
    [InlineData("ffffffff7f00", EndCause.BadMessage)]       // invalid snappy length
    [InlineData("0500", EndCause.BadMessage)]               // shorter than declared
    [InlineData("8080800500000000", EndCause.BadMessage)]   // declares 10 MiB with almost no data
    public async Task Unreadable_compression_ends_the_connection(string payload, EndCause cause)
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
        using (peer)
        {
            await peer.SendAsync(FirstId, payload, isCompressed: false);
            Task<RlpxMessage> reading = connection.ReadAsync(Token).AsTask();
            Assert.Equal(DisconnectReason.BreachOfProtocol, await peer.ReadReasonAsync());
            await reading;
            Assert.Equal(cause, connection.End!.Cause);
            await connection.DisposeAsync();
        }
    }

    [Fact]
    public async Task Message_that_decompresses_beyond_the_limit_ends_the_connection()
    {
        (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync(new InMemoryDuplex(capacity: 1 << 21));
        using (peer)
        {
            await peer.SendAsync(FirstId, new byte[RlpxConnection.MessageSizeMax + 1]);
            Task<RlpxMessage> reading = connection.ReadAsync(Token).AsTask();
            Assert.Equal(DisconnectReason.BreachOfProtocol, await peer.ReadReasonAsync());
            await reading;
            Assert.Equal(EndCause.TooLarge, connection.End!.Cause);
            await connection.DisposeAsync();
        }
    }

    [Fact]
    public async Task Frame_with_any_bit_changed_ends_the_connection()
    {
        Random random = Seeds.Create(3);
        for (int i = 0; i < Rounds.Of(40, 2_000); i++)
        {
            (RlpxConnection connection, ScriptedPeer peer) = await IntroduceAsync();
            using (peer)
            {
                byte[] frame = new byte[FrameCodec.HeadSize + FrameCodec.SealedSize(20)];
                peer.Codec.Seal(frame, 20);
                frame[random.Next(frame.Length)] ^= (byte)(1 << random.Next(8));
                await peer.SendRawAsync(frame);
                Task<RlpxMessage> reading = connection.ReadAsync(Token).AsTask();
                Assert.Equal(DisconnectReason.BreachOfProtocol, await peer.ReadReasonAsync());
                await reading;
                Assert.Equal(EndCause.BadFrame, connection.End!.Cause);
                await connection.DisposeAsync();
            }
        }
    }

    [Fact]
    public async Task Hello_with_a_different_key_than_the_handshake_is_rejected()
    {
        InMemoryDuplex duplex = new();
        Task<ScriptedPeer> dialling = ScriptedPeer.DialAsync(duplex.Right, _ours.PublicKey);
        RlpxConnection connection = (await RlpxHandshake.AcceptAsync(duplex.Left, _ours, _options, _time, Token)).Connection!;
        using ScriptedPeer peer = await dialling;
        await peer.SendAsync(0, new HelloMessage("lying", [], 0, _theirs.PublicKey.Point.ToArray()).ToRlp());
        Assert.Null(await connection.ExchangeHelloAsync(Hello(_ours), Token));
        Assert.Equal(new ConnectionEnd(EndCause.BadHandshake, DisconnectReason.UnexpectedIdentity), connection.End);
        peer.HangUp();
        await connection.ReadAsync(Token);
        await connection.DisposeAsync();
    }

    [Fact]
    public async Task Too_many_peers_reason_is_read_even_if_sending_our_hello_fails()
    {
        InMemoryDuplex duplex = new();
        Task<ScriptedPeer> accepting = ScriptedPeer.AcceptAsync(duplex.Right, _theirs);
        (RlpxConnection? connection, _) =
            await RlpxHandshake.DialAsync(duplex.Left, _ours, _theirs.PublicKey, _options, _time, Token);
        using ScriptedPeer peer = await accepting;
        await peer.SendAsync(1, "c104");
        peer.HangUp();
        Assert.Null(await connection!.ExchangeHelloAsync(Hello(_ours), Token));
        Assert.Equal(new ConnectionEnd(EndCause.Disconnected, DisconnectReason.TooManyPeers), connection.End);
        await connection.DisposeAsync();
    }

    [Theory]
    [InlineData("")]
    [InlineData("0000")]
    [InlineData("0801")]
    [InlineData("16030100")]   // TLS
    [InlineData("132f6d756c74697374")]
    public async Task Peer_using_another_protocol_is_dropped(string bytes)
    {
        InMemoryDuplex duplex = new();
        await duplex.Right.WriteAsync(Convert.FromHexString(bytes), Token);
        duplex.Right.CloseWrite();
        Assert.Null((await RlpxHandshake.AcceptAsync(duplex.Left, _ours, _options, _time, Token)).Connection);
        await Assert.ThrowsAsync<IOException>(async () => await duplex.Right.WriteAsync(new byte[1], Token));
    }

    [Fact]
    public async Task Dialer_that_expects_another_key_gets_no_connection()
    {
        InMemoryDuplex duplex = new();
        Task<(RlpxConnection? Connection, EndCause)> dialling =
            RlpxHandshake.DialAsync(duplex.Right, _theirs, _theirs.PublicKey, _options, _time, Token).AsTask();
        Assert.Null((await RlpxHandshake.AcceptAsync(duplex.Left, _ours, _options, _time, Token)).Connection);
        Assert.Null((await dialling).Connection);
    }

    private static HelloMessage Hello(NodeKey key) => new("test", [new Capability("eth", 69)], 0, key.PublicKey.Point.ToArray());

    private static async Task EndAsync(params RlpxConnection[] connections)
    {
        foreach (RlpxConnection connection in connections) await connection.DisposeAsync();
    }

    private async Task<(RlpxConnection Connection, ScriptedPeer Peer)> IntroduceAsync(InMemoryDuplex? duplex = null)
    {
        duplex ??= new InMemoryDuplex();
        Task<ScriptedPeer> dialling = ScriptedPeer.DialAsync(duplex.Right, _ours.PublicKey);
        RlpxConnection connection = (await RlpxHandshake.AcceptAsync(duplex.Left, _ours, _options, _time, Token)).Connection!;
        ScriptedPeer peer = await dialling;
        Task<HelloMessage> greeting = peer.GreetAsync(new Capability("eth", 69));
        Assert.Equal("scripted", (await connection.ExchangeHelloAsync(Hello(_ours), Token))?.ClientName);
        await greeting;
        return (connection, peer);
    }

    private async Task<(RlpxConnection Left, RlpxConnection Right)> PairAsync(InMemoryDuplex duplex)
    {
        Task<(RlpxConnection? Connection, EndCause)> dialling =
            RlpxHandshake.DialAsync(duplex.Left, _ours, _theirs.PublicKey, _options, _time, Token).AsTask();
        RlpxConnection right = (await RlpxHandshake.AcceptAsync(duplex.Right, _theirs, _options, _time, Token)).Connection!;
        RlpxConnection left = (await dialling).Connection!;
        Assert.Equal(_ours.PublicKey, right.Remote);
        Task<HelloMessage?> greeting = left.ExchangeHelloAsync(Hello(_ours), Token).AsTask();
        Assert.NotNull(await right.ExchangeHelloAsync(Hello(_theirs), Token));
        Assert.NotNull(await greeting);
        return (left, right);
    }
}
