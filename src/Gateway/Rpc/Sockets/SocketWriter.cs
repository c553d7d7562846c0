using System.Net.WebSockets;

namespace OpSync.Gateway.Rpc.Sockets;

/// <summary>The sending side of a WebSocket. Sends one message at a time, with a timeout per fragment.</summary>
/// <remarks>
/// Thread-safe. A send timeout aborts the connection without a close frame, which the client would not read either.
/// </remarks>
internal sealed class SocketWriter(WebSocket socket, TimeSpan sendTimeout, TimeProvider time) : IDisposable
{
    /// <summary>Timeout for the client to complete the close handshake.</summary>
    public static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(3);

    private readonly SemaphoreSlim _sendLock = new(1, 1);
    private readonly CancellationTokenSource _end = new(Timeout.InfiniteTimeSpan, time);

    /// <summary>Canceled when the connection ends.</summary>
    public CancellationToken Ended => _end.Token;

    /// <param name="waitToken">Cancels only the wait for the send lock. A started message is always sent completely.</param>
    public async Task SendAsync(ReadOnlyMemory<byte> message, CancellationToken waitToken = default)
    {
        using IDisposable sendLock = await EnterAsync(waitToken);
        await SendPartAsync(message, isLast: true);
    }

    /// <summary>Acquires the send lock.</summary>
    public async Task<IDisposable> EnterAsync(CancellationToken cancellationToken = default)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(_end.Token, cancellationToken);
        await _sendLock.WaitAsync(either.Token);
        return new Releaser(_sendLock);
    }

    /// <summary>Sends one fragment. The caller must hold the send lock.</summary>
    public async Task SendPartAsync(ReadOnlyMemory<byte> part, bool isLast)
    {
        using CancellationTokenSource deadline = new(sendTimeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, _end.Token);
        await socket.SendAsync(part, WebSocketMessageType.Text, isLast, either.Token);
    }

    /// <summary>Sends a close frame with a reason. The connection ends when the client responds or the timeout expires.</summary>
    public async Task CloseAsync(WebSocketCloseStatus status, string reason)
    {
        try
        {
            _end.CancelAfter(CloseTimeout);
            using IDisposable sendLock = await EnterAsync();
            if (socket.State is WebSocketState.Open or WebSocketState.CloseReceived)
                await socket.CloseOutputAsync(status, reason, _end.Token);
        }
        catch (Exception e) when (IsEnd(e))
        {
            // The client has already disconnected or stopped reading.
        }
    }

    public void Abort() => _end.Cancel();

    /// <summary>True for exceptions that indicate a closed connection.</summary>
    public static bool IsEnd(Exception e) =>
        e is OperationCanceledException or WebSocketException or IOException or ObjectDisposedException;

    public void Dispose() => _end.Dispose();

    private sealed class Releaser(SemaphoreSlim sendLock) : IDisposable
    {
        public void Dispose() => sendLock.Release();
    }
}
