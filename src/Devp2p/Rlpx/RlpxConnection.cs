using System.Buffers;
using OpSync.Codec.Rlp;
using OpSync.Codec.Secp256k1;
using OpSync.Codec.Snappy;

namespace OpSync.Devp2p.Rlpx;

/// <summary>An established RLPx connection. Handles the base protocol and carries subprotocol messages.</summary>
/// <remarks>
/// A single reader reads until the connection ends and then disposes it. Any thread may send; writes are serialized. Responds to
/// pings, and pings an idle peer. The first end cause is the one recorded. A local close sends Disconnect and waits briefly for
/// the peer to close, because closing immediately could discard the message.
/// </remarks>
internal sealed class RlpxConnection : IAsyncDisposable
{
    private const int HelloId = 0;
    private const int DisconnectId = 1;
    private const int PingId = 2;
    private const int PongId = 3;

    /// <summary>Maximum number of pending pongs. reth treats a burst of more than 5 pings as a protocol breach.</summary>
    private const int PongsDueMax = 16;

    /// <summary>Timer ticks before an idle peer is pinged.</summary>
    private const int TicksPerPing = 3;

    private const long NoTimestamp = long.MinValue;   // in place of a timestamp

    /// <summary>Largest message in bytes, not compressed: what geth and reth take of the protocol eth.</summary>
    public const int MessageSizeMax = 10 * 1_048_576;

    private static readonly byte[] EmptyList = [0xc0];

    private readonly Stream _transport;
    private readonly FrameCodec _codec;
    private readonly FrameReader _reader;
    private readonly FrameWriter _writer;
    private readonly RlpxOptions _options;
    private readonly TimeProvider _time;
    private readonly SemaphoreSlim _writeGate = new(1, 1);
    private readonly SemaphoreSlim _wake = new(0);
    private readonly CancellationTokenSource _ended = new();
    private readonly ITimer _timer;
    private readonly Task _controlLoop;
    private ConnectionEnd? _end;
    private long _writingSince = NoTimestamp;
    private long _waitingSince = NoTimestamp;
    private int _pongsDue;
    private volatile bool _isPinged;
    private volatile int _receivedSizeMax = MessageSizeMax;
    private bool _isCompressed;
    private volatile bool _isClosing;
    private volatile bool _isAborted;

    public RlpxConnection(Stream transport, FrameCodec codec, NodePublicKey remote, RlpxOptions options, TimeProvider time)
    {
        _transport = transport;
        _codec = codec;
        _options = options;
        _time = time;
        Remote = remote;
        _reader = new FrameReader(transport, codec, SnappyBlock.CompressedSizeMax(MessageSizeMax));
        _writer = new FrameWriter(transport, codec);
        TimeSpan period = options.PingAfter / TicksPerPing;
        _timer = time.CreateTimer(static state => ((RlpxConnection)state!).Tick(), this, period, period);
        _controlLoop = RunControlLoopAsync();
    }

    /// <summary>The peer's authenticated key.</summary>
    public NodePublicKey Remote { get; }

    /// <summary>How the connection ended; null while it has not.</summary>
    public ConnectionEnd? End => Volatile.Read(ref _end);

    /// <summary>Canceled when <see cref="End"/> is set, also while the reader is not reading.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Maximum uncompressed size of a received message. A change takes effect at the next message.</summary>
    public int ReceivedSizeMax
    {
        get => _receivedSizeMax;
        set
        {
            if (value == _receivedSizeMax) return;
            _receivedSizeMax = value;
            _reader.DataSizeMax = SnappyBlock.CompressedSizeMax(value);
        }
    }

    /// <summary>Exchanges Hello messages.</summary>
    /// <returns>The peer's Hello, or null if the connection has ended.</returns>
    public async ValueTask<HelloMessage?> ExchangeHelloAsync(HelloMessage ours, CancellationToken cancellationToken)
    {
        // A full peer sends Disconnect and closes, so our write may fail. Its message can still be read.
        await SendAsync(HelloId, ours.ToRlp(), cancellationToken);
        _reader.DataSizeMax = HelloMessage.SizeMax + 1;
        Memory<byte> data = await _reader.ReadAsync(cancellationToken);
        _reader.DataSizeMax = SnappyBlock.CompressedSizeMax(ReceivedSizeMax);
        if (!TryReadId(data.Span, out int id, out int idSize))
        {
            Fail(data.IsEmpty ? _reader.Fault : EndCause.BadMessage);
            return null;
        }

        ReadOnlySpan<byte> payload = data.Span[idSize..];
        if (id == DisconnectId)
        {
            Abort(new ConnectionEnd(EndCause.Disconnected, DisconnectMessage.Read(payload)));
            return null;
        }

        if (id != HelloId || !HelloMessage.TryRead(payload, out HelloMessage? theirs))
        {
            Fail(EndCause.BadMessage);
            return null;
        }

        _isCompressed = theirs.Version >= HelloMessage.VersionOurs;
        if (theirs.Key.Span.SequenceEqual(Remote.Point)) return theirs;
        Close(EndCause.BadHandshake, DisconnectReason.UnexpectedIdentity);
        return null;
    }

    /// <summary>Reads the next subprotocol message.</summary>
    /// <param name="cancellationToken">Cancels the wait; the next call resumes the partial frame.</param>
    /// <returns>None if the connection has ended.</returns>
    public async ValueTask<RlpxMessage> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            Volatile.Write(ref _waitingSince, _time.GetTimestamp());
            _isPinged = false;
            Memory<byte> data = await _reader.ReadAsync(cancellationToken);
            Volatile.Write(ref _waitingSince, NoTimestamp);
            if (data.IsEmpty) break;

            // After a local close, only wait for the peer to close or send Disconnect.
            EndCause? fault = Take(data.Span, End is not null, out RlpxMessage message);
            if (!message.IsNone) return message;
            if (fault is { } cause) Fail(cause);
        }

        Fail(_reader.Fault);
        await _reader.DrainAsync(cancellationToken);
        return default;
    }

    /// <summary>Sends a message. Returns false if it was not fully written; the reader observes the cause.</summary>
    /// <param name="cancellationToken">Cancels the wait for earlier writes.</param>
    /// <param name="owner">Disposed once the payload is encoded, if the write gets that far.</param>
    public async ValueTask<bool> SendAsync(
        int id, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken, IDisposable? owner = null)
    {
        await _writeGate.WaitAsync(cancellationToken);
        try
        {
            if (_isAborted || (End is not null && id != DisconnectId)) return false;
            Volatile.Write(ref _writingSince, _time.GetTimestamp());
            await _writer.WriteAsync(id, payload, _isCompressed, owner);
            return true;
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The stream has ended, or was closed here.
            return false;
        }
        finally
        {
            Volatile.Write(ref _writingSince, NoTimestamp);
            _writeGate.Release();
        }
    }

    /// <summary>Closes the connection and sends Disconnect. No effect if it has already ended.</summary>
    /// <param name="cause">The cause reported locally.</param>
    /// <param name="reason">The reason sent to the peer.</param>
    public void Close(EndCause cause, DisconnectReason reason)
    {
        if (Interlocked.CompareExchange(ref _end, new ConnectionEnd(cause, reason), null) is not null) return;
        // first, or a tick could abort before Disconnect is sent
        _timer.Change(_options.CloseTimeout, Timeout.InfiniteTimeSpan);
        _isClosing = true;
        _wake.Release();
        SignalEnd();
    }

    /// <summary>Closes the connection without sending Disconnect. Keeps an end cause that is already set.</summary>
    public void Abort(ConnectionEnd end)
    {
        Interlocked.CompareExchange(ref _end, end, null);
        _isAborted = true;
        _transport.Dispose();
        SignalEnd();
    }

    /// <summary>Releases all resources. The reader must have stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        Abort(new ConnectionEnd(EndCause.Closed));
        await _timer.DisposeAsync();
        _wake.Release();
        await _controlLoop;
        await _writeGate.WaitAsync(CancellationToken.None);   // until the last writer has left; the next ones see the end
        _reader.Release();
        _codec.Dispose();
        _writeGate.Release();
    }

    /// <summary>Runs the callbacks on the thread pool, because the caller may hold a lock.</summary>
    private void SignalEnd() => _ = _ended.CancelAsync();

    /// <summary>Ends the connection after a protocol violation or a remote close.</summary>
    private void Fail(EndCause cause)
    {
        if (cause == EndCause.HungUp) Abort(new ConnectionEnd(cause));
        else Close(cause, DisconnectReason.BreachOfProtocol);
    }

    private static bool TryReadId(ReadOnlySpan<byte> data, out int id, out int size)
    {
        RlpReader reader = new(data);
        bool isRead = reader.TryReadUInt64(out ulong value) && value < byte.MaxValue;
        id = (int)value;
        size = data.Length - reader.Rest.Length;
        return isRead;
    }

    /// <summary>Handles base protocol messages, and returns subprotocol messages to the caller.</summary>
    /// <returns>The fault, or null.</returns>
    private EndCause? Take(ReadOnlySpan<byte> data, bool isOver, out RlpxMessage message)
    {
        message = default;
        if (!TryReadId(data, out int id, out int idSize)) return EndCause.BadMessage;
        ReadOnlySpan<byte> payload = data[idSize..];
        if (id == DisconnectId) Abort(new ConnectionEnd(EndCause.Disconnected, ReadReason(payload)));
        if (isOver || id is DisconnectId or PongId) return null;
        if (id >= Capabilities.FirstId) return Decompress(id, payload, out message);
        if (id != PingId || Interlocked.Increment(ref _pongsDue) > PongsDueMax) return EndCause.BadMessage;
        _wake.Release();
        return null;
    }

    private EndCause? Decompress(int id, ReadOnlySpan<byte> payload, out RlpxMessage message)
    {
        message = default;
        int length = payload.Length;
        if (_isCompressed && SnappyBlock.TryReadLength(payload, out length, out _) != SnappyFault.None)
            return EndCause.BadMessage;
        if (length > ReceivedSizeMax) return EndCause.TooLarge;

        byte[] buffer = ArrayPool<byte>.Shared.Rent(length);
        if (!_isCompressed)
        {
            payload.CopyTo(buffer);
        }
        else if (SnappyBlock.Decompress(payload, buffer, out _) != SnappyFault.None)
        {
            ArrayPool<byte>.Shared.Return(buffer);
            return EndCause.BadMessage;
        }

        message = new RlpxMessage(id, buffer, length);
        return null;
    }

    /// <summary>Some clients do not compress their reason, although they should by then.</summary>
    private DisconnectReason ReadReason(ReadOnlySpan<byte> payload)
    {
        Span<byte> plain = stackalloc byte[FrameMac.Size];
        int length = 0;
        bool isCompressed = _isCompressed && SnappyBlock.Decompress(payload, plain, out length) == SnappyFault.None;
        return DisconnectMessage.Read(isCompressed ? plain[..length] : payload);
    }

    /// <summary>
    /// Sends pongs, pings and the final Disconnect. Runs separately from the reader, because a reader that awaits its own writes
    /// could deadlock with a peer that does the same.
    /// </summary>
    private async Task RunControlLoopAsync()
    {
        while (!_isAborted && !_isClosing)
        {
            await _wake.WaitAsync(CancellationToken.None);
            for (; Volatile.Read(ref _pongsDue) > 0 && End is null; Interlocked.Decrement(ref _pongsDue))
                await SendAsync(PongId, EmptyList, CancellationToken.None);

            // Idle time counts only while we are reading.
            long waitingSince = Volatile.Read(ref _waitingSince);
            TimeSpan quiet = waitingSince == NoTimestamp ? default : _time.GetElapsedTime(waitingSince);
            if (quiet >= _options.QuietMax)
            {
                Close(EndCause.Silent, DisconnectReason.PingTimeout);
            }
            else if (quiet >= _options.PingAfter && !_isPinged)
            {
                _isPinged = true;
                await SendAsync(PingId, EmptyList, CancellationToken.None);
            }
        }

        if (_isAborted || End?.Reason is not { } reason) return;
        await SendAsync(DisconnectId, DisconnectMessage.Write(reason), CancellationToken.None);
    }

    /// <summary>Runs on the timer thread, so that it can abort a write that blocks the control loop.</summary>
    private void Tick()
    {
        long writingSince = Volatile.Read(ref _writingSince);
        bool isStalled = writingSince != NoTimestamp && _time.GetElapsedTime(writingSince) >= _options.WriteTimeout;
        if (_isClosing || isStalled) Abort(new ConnectionEnd(EndCause.Stalled));
        _wake.Release();
    }
}
