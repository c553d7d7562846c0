using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;
using OpSync.Codec.Snappy;
using OpSync.Devp2p.Rlpx;
using Xunit;

namespace OpSync.PeerKit.Rlpx;

/// <summary>The remote side of a connection, scripted message by message. It sends nothing on its own.</summary>
internal sealed class ScriptedPeer : IDisposable
{
    private readonly Stream _transport;
    private readonly FrameCodec _codec;
    private readonly FrameReader _reader;
    private readonly FrameWriter _writer;
    private bool _isCompressed;

    private ScriptedPeer(Stream transport, FrameCodec codec, NodeKey key)
    {
        _transport = transport;
        _codec = codec;
        _reader = new FrameReader(transport, codec, dataSizeMax: 1 << 24);
        _writer = new FrameWriter(transport, codec);
        Key = key;
    }

    public NodeKey Key { get; }

    public FrameCodec Codec => _codec;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Runs the handshake as the initiator.</summary>
    public static async Task<ScriptedPeer> DialAsync(Stream transport, NodePublicKey remote, NodeKey? key = null)
    {
        key ??= NodeKey.Create();
        using NodeKey oneTimeKey = NodeKey.Create();
        HandshakeCore core = HandshakeCore.Create(key, oneTimeKey);
        byte[] auth = core.WriteAuth(remote);
        await transport.WriteAsync(auth, Token);
        byte[] ack = await ReadHandshakeAsync(transport);
        Assert.True(core.TryFinish(auth, ack, out FrameCodec? codec));
        return new ScriptedPeer(transport, codec, key);
    }

    /// <summary>Runs the handshake as the recipient.</summary>
    public static async Task<ScriptedPeer> AcceptAsync(Stream transport, NodeKey key)
    {
        using NodeKey oneTimeKey = NodeKey.Create();
        HandshakeCore core = HandshakeCore.Create(key, oneTimeKey);
        Assert.True(core.TryRespond(await ReadHandshakeAsync(transport), out _, out byte[]? ack, out FrameCodec? codec));
        await transport.WriteAsync(ack, Token);
        return new ScriptedPeer(transport, codec, key);
    }

    /// <summary>Sends Hello and reads the other side's Hello.</summary>
    public async Task<HelloMessage> GreetAsync(params Capability[] capabilities)
    {
        HelloMessage? hello = await TryGreetAsync(capabilities);
        Assert.NotNull(hello);
        return hello;
    }

    /// <summary>Sends Hello and reads the other side's Hello. Returns null if another message arrives.</summary>
    public async Task<HelloMessage?> TryGreetAsync(params Capability[] capabilities)
    {
        await SendHelloAsync(capabilities);
        (int id, byte[] payload) = await ReadAsync();
        if (id != 0) return null;
        Assert.True(HelloMessage.TryRead(payload, out HelloMessage? hello));
        _isCompressed = true;
        return hello;
    }

    public Task SendHelloAsync(params Capability[] capabilities) =>
        SendAsync(0, new HelloMessage("scripted", capabilities, 0, Key.PublicKey.Point.ToArray()).ToRlp());

    public async Task SendAsync(int id, ReadOnlyMemory<byte> payload, bool? isCompressed = null) =>
        await _writer.WriteAsync(id, payload, isCompressed ?? _isCompressed);

    public Task SendAsync(int id, string hex, bool? isCompressed = null) =>
        SendAsync(id, Convert.FromHexString(hex), isCompressed);

    /// <summary>Sends raw, unframed bytes.</summary>
    public async Task SendRawAsync(byte[] bytes) => await _transport.WriteAsync(bytes, Token);

    /// <summary>Reads the next message. The ID is -1 if the other side has closed the connection.</summary>
    public async Task<(int Id, byte[] Payload)> ReadAsync()
    {
        Memory<byte> data = await _reader.ReadAsync(Token);
        if (data.IsEmpty) return (-1, []);
        RlpReader reader = new(data.Span);
        Assert.True(reader.TryReadUInt64(out ulong id));
        byte[] payload = reader.Rest.ToArray();
        if (_isCompressed)
        {
            Assert.Equal(SnappyFault.None, SnappyBlock.TryReadLength(payload, out int length, out _));
            byte[] plain = new byte[length];
            Assert.Equal(SnappyFault.None, SnappyBlock.Decompress(payload, plain, out _));
            payload = plain;
        }

        return ((int)id, payload);
    }

    /// <summary>Reads up to a Disconnect, then verifies that the connection is closed.</summary>
    public async Task<DisconnectReason> ReadReasonAsync()
    {
        (int id, byte[] payload) message;
        do message = await ReadAsync();
        while (message.id > 1);
        Assert.Equal(1, message.id);
        HangUp();
        return DisconnectMessage.Read(message.payload);
    }

    public void HangUp() => _transport.Dispose();

    public void Dispose()
    {
        _transport.Dispose();
        Key.Dispose();
    }

    private static async Task<byte[]> ReadHandshakeAsync(Stream transport)
    {
        byte[] head = new byte[2];
        await transport.ReadExactlyAsync(head, Token);
        byte[] body = new byte[head[0] << 8 | head[1]];
        await transport.ReadExactlyAsync(body, Token);
        return [.. head, .. body];
    }
}
