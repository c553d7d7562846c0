using System.Net.WebSockets;

namespace OpSync.Gateway.Rpc.Sockets;

/// <summary>The sending half of a WebSocket: one message at a time, each part of it within a time.</summary>
/// <remarks>Thread-safe. A part that is not taken in time ends the connection, with no reason given: that would not be taken
/// either.</remarks>
internal sealed class SocketWriter(WebSocket socket, TimeSpan sendTimeout, TimeProvider time) : IDisposable
{
    /// <summary>Time that the other side gets to close its half.</summary>
    public static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(3);

    private readonly SemaphoreSlim _sendLock = new(1, 1);
    private readonly CancellationTokenSource _end = new();

    /// <summary>Cancelled when the connection is at its end.</summary>
    public CancellationToken Ended => _end.Token;

    /// <param name="waitToken">Ends the wait for its turn. A message that was begun is sent to its end.</param>
    public async Task SendAsync(ReadOnlyMemory<byte> message, CancellationToken waitToken = default)
    {
        using IDisposable sendLock = await EnterAsync(waitToken);
        await SendPartAsync(message, isLast: true);
    }

    /// <summary>Waits until no other message is under way.</summary>
    public async Task<IDisposable> EnterAsync(CancellationToken cancellationToken = default)
    {
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(_end.Token, cancellationToken);
        await _sendLock.WaitAsync(either.Token);
        return new Releaser(_sendLock);
    }

    /// <summary>Sends a part of a message, by whoever has the turn.</summary>
    public async Task SendPartAsync(ReadOnlyMemory<byte> part, bool isLast)
    {
        using CancellationTokenSource deadline = new(sendTimeout, time);
        using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, _end.Token);
        await socket.SendAsync(part, WebSocketMessageType.Text, isLast, either.Token);
    }

    /// <summary>Says why the connection ends, and ends it once the other side has answered or had its time.</summary>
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
            // It has gone by itself, or takes nothing any more.
        }
    }

    public void Abort() => _end.Cancel();

    /// <summary>True for what sending and receiving fail with once a connection is at its end.</summary>
    public static bool IsEnd(Exception e) =>
        e is OperationCanceledException or WebSocketException or IOException or ObjectDisposedException;

    public void Dispose()
    {
        _end.Dispose();
        _sendLock.Dispose();
    }

    private sealed class Releaser(SemaphoreSlim sendLock) : IDisposable
    {
        public void Dispose() => sendLock.Release();
    }
}
