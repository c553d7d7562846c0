using System.Buffers;
using System.Net;
using System.Net.Sockets;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multistream;
using OpSync.Libp2p.Noise;
using OpSync.Libp2p.Yamux;

namespace OpSync.Abuse.Kit;

/// <summary>
/// A scripted untrusted peer with its own identity and address. It completes as much of the connection setup as a test needs and
/// then sends arbitrary data.
/// </summary>
internal sealed class RawLibp2pPeer : IDisposable
{
    private readonly PeerIdentity _identity = PeerIdentity.Create(KeyType.Ed25519);
    private readonly Socket _socket;
    private SecureChannel? _channel;

    private RawLibp2pPeer(Socket socket) => _socket = socket;

    public Socket Socket => _socket;

    /// <summary>Returns a loopback address. Each subnet number from 0 to 65,535 selects a different subnet.</summary>
    public static IPAddress Source(int subnet, int host = 1) => new([127, (byte)(1 + (subnet >> 8)), (byte)subnet, (byte)host]);

    /// <summary>Connects from a source address; null when the target refused or dropped it.</summary>
    public static async Task<RawLibp2pPeer?> ConnectAsync(
        IPEndPoint target, IPAddress source, CancellationToken cancellationToken)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            NoDelay = true,
            LingerState = new LingerOption(true, 0)
        };
        try
        {
            socket.Bind(new IPEndPoint(source, 0));
            await socket.ConnectAsync(target, cancellationToken);
            return new RawLibp2pPeer(socket);
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }

    /// <summary>
    /// Connects and completes the Noise handshake, negotiating yamux within it. Returns null if the target rejects the
    /// connection.
    /// </summary>
    public static async Task<RawLibp2pPeer?> SecureAsync(IPEndPoint target, IPAddress source, CancellationToken cancellationToken)
    {
        if (await ConnectAsync(target, source, cancellationToken) is not { } untrusted) return null;
        NetworkStream transport = new(untrusted._socket, ownsSocket: false);
        if ((await MultistreamSelect.DialAsync(transport, [NoiseUpgrade.ProtocolId], cancellationToken)).IsSelected)
        {
            NoiseResult noise = await NoiseUpgrade.DialAsync(
                transport, untrusted._identity, null, [YamuxSession.ProtocolId], cancellationToken);
            if (noise.IsOk)
            {
                untrusted._channel = noise.Channel;
                return untrusted;
            }
        }

        untrusted.Dispose();
        return null;
    }

    /// <summary>Sends raw bytes. Returns false if the target closed the connection.</summary>
    public async Task<bool> TrySendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken)
    {
        try
        {
            if (_channel is null) await _socket.SendAsync(bytes, cancellationToken);
            else await _channel.WriteAsync(bytes, default, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Sends the frames in a single write.</summary>
    public Task<bool> TrySendAsync(IEnumerable<YamuxHeader> frames, CancellationToken cancellationToken)
    {
        List<byte> bytes = [];
        byte[] one = new byte[YamuxHeader.Size];
        foreach (YamuxHeader frame in frames)
        {
            frame.Write(one);
            bytes.AddRange(one);
        }

        return TrySendAsync(bytes.ToArray(), cancellationToken);
    }

    /// <summary>Opens a stream for a protocol and sends the first bytes without waiting for a response.</summary>
    public Task<bool> TryOpenAsync(uint id, string protocol, ReadOnlySpan<byte> first, CancellationToken cancellationToken)
    {
        byte[] body = [.. Line(MultistreamSelect.ProtocolId), .. Line(protocol), .. first];
        byte[] frame = new byte[YamuxHeader.Size + body.Length];
        new YamuxHeader(YamuxType.Data, YamuxFlags.Syn, id, (uint)body.Length).Write(frame.AsSpan(0, YamuxHeader.Size));
        body.CopyTo(frame.AsSpan(YamuxHeader.Size));
        return TrySendAsync(frame, cancellationToken);
    }

    /// <summary>Opens a gossip stream, accepts the target's stream, and then responds only to pings.</summary>
    /// <returns>True once the target has announced its topics; false if it closes the connection first.</returns>
    public async Task<bool> TryGossipAsync(CancellationToken cancellationToken)
    {
        TaskCompletionSource<bool> received = new(TaskCreationOptions.RunContinuationsAsynchronously);
        if (!await TryOpenAsync(1, "/meshsub/1.2.0", [], cancellationToken)) return false;
        _ = ListenAsync(received, cancellationToken);
        return await received.Task;
    }

    /// <summary>Reads and discards data until the target closes the connection. Returns the number of bytes read.</summary>
    public async Task<long> DrainAsync(CancellationToken cancellationToken)
    {
        long sum = 0;
        byte[] buffer = new byte[16 * 1024];
        try
        {
            while (true)
            {
                int read = _channel is null
                    ? await _socket.ReceiveAsync(buffer, cancellationToken)
                    : (await _channel.ReadAsync(cancellationToken)).Length;
                if (read == 0) return sum;
                sum += read;
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            return sum;
        }
    }

    public void Dispose()
    {
        _channel?.Abort();
        _socket.Dispose();
        _identity.Dispose();
    }

    private async Task ListenAsync(TaskCompletionSource<bool> received, CancellationToken cancellationToken)
    {
        byte[] rest = [];
        try
        {
            while (await _channel!.ReadAsync(cancellationToken) is { Length: > 0 } more)
            {
                rest = [.. rest, .. more.Span];
                while (YamuxHeader.Read(rest, uint.MaxValue, out YamuxHeader frame) == OperationStatus.Done)
                {
                    int end = YamuxHeader.Size + (frame.Type == YamuxType.Data ? (int)frame.Length : 0);
                    if (rest.Length < end) break;
                    if (rest.AsSpan(..end).IndexOf("/optimism/"u8) >= 0) received.TrySetResult(true);
                    else if (AnswerTo(frame, rest[..end]) is { } answer) await TrySendAsync(answer, cancellationToken);
                    rest = rest[end..];
                }
            }
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException or OperationCanceledException)
        {
            // The connection has ended.
        }
        finally
        {
            received.TrySetResult(false);
        }
    }

    /// <summary>Echoes pings, and echoes protocol proposals on streams opened by the target, which accepts them.</summary>
    private static byte[]? AnswerTo(YamuxHeader frame, byte[] whole)
    {
        bool isProposal = frame is { Type: YamuxType.Data, Length: > 0 } && frame.StreamId % 2 == 0 && whole[^1] == '\n';
        if (!isProposal && !(frame.Type == YamuxType.Ping && frame.Has(YamuxFlags.Syn))) return null;
        (frame with { Flags = YamuxFlags.Ack }).Write(whole.AsSpan(0, YamuxHeader.Size));
        return whole;
    }

    private static byte[] Line(string text) =>
        [(byte)(text.Length + 1), .. System.Text.Encoding.ASCII.GetBytes(text), (byte)'\n'];
}
