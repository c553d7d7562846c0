using System.Collections.Concurrent;
using System.Net;
using System.Net.WebSockets;
using OpSync.Sync.Chains;

namespace OpSync.Silo.Http;

/// <summary>Sends calls over pooled WebSockets, one call per socket at a time.</summary>
internal sealed class RpcSockets(TimeProvider time) : IDisposable
{
    /// <summary>Maximum age for reusing a socket, because its host name may now resolve to another address.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<Uri, ConcurrentBag<(ClientWebSocket Socket, long OpenedAt)>> _idle = new();

    /// <summary>Sends a call and reads its response.</summary>
    /// <param name="http">Opens sockets.</param>
    /// <param name="endpoint">A ws or wss endpoint.</param>
    /// <param name="headers">Headers for the upgrade request.</param>
    /// <param name="read">Reads the response to its end.</param>
    /// <param name="cancellationToken">Cancels the call and closes its socket.</param>
    public async Task<T> CallAsync<T>(
        HttpMessageInvoker http, SourceEndpoint endpoint, IEnumerable<(string Name, string Value)> headers,
        RequestBody body, Func<Stream, Task<T>> read, CancellationToken cancellationToken)
    {
        var idle = _idle.GetOrAdd(endpoint.Url, static _ => []);
        while (idle.TryTake(out (ClientWebSocket Socket, long OpenedAt) used))
        {
            if (time.GetElapsedTime(used.OpenedAt) > AgeMax)
            {
                used.Socket.Dispose();
                continue;
            }

            try
            {
                return await CallAsync(used, idle, body, read, cancellationToken).ConfigureAwait(false);
            }
            catch (WebSocketException) when (!body.IsWrite)
            {
                // The endpoint closed it meanwhile: take the next one, or a new one.
            }
        }

        ClientWebSocket socket = await ConnectAsync(http, endpoint, headers, cancellationToken).ConfigureAwait(false);
        return await CallAsync((socket, time.GetTimestamp()), idle, body, read, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Opens a socket outside the pool. The caller disposes it.</summary>
    public static async Task<ClientWebSocket> ConnectAsync(
        HttpMessageInvoker http, SourceEndpoint endpoint, IEnumerable<(string Name, string Value)> headers,
        CancellationToken cancellationToken)
    {
        ClientWebSocket socket = new();
        socket.Options.CollectHttpResponseDetails = true;
        try
        {
            foreach ((string name, string value) in headers) socket.Options.SetRequestHeader(name, value);
            await socket.ConnectAsync(endpoint.Url, http, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            HttpStatusCode status = socket.HttpStatusCode;
            socket.Dispose();
            if (status < HttpStatusCode.BadRequest) throw;
            throw new HttpRequestException(e.Message, e, status);   // upgrade rejected, for example for an invalid token
        }

        return socket;
    }

    public void Dispose()
    {
        foreach ((ClientWebSocket socket, _) in _idle.Values.SelectMany(static i => i)) socket.Dispose();
    }

    private static async Task<T> CallAsync<T>(
        (ClientWebSocket Socket, long OpenedAt) open, ConcurrentBag<(ClientWebSocket, long)> idle, RequestBody body,
        Func<Stream, Task<T>> read, CancellationToken cancellationToken)
    {
        ClientWebSocket socket = open.Socket;
        bool isFullyRead = false;
        try
        {
            await body.WriteAsync(SendAsync, cancellationToken).ConfigureAwait(false);
            await using Stream response = WebSocketStream.CreateReadableMessageStream(socket);
            T result = await read(response).ConfigureAwait(false);
            isFullyRead = true;
            return result;
        }
        catch (Exception e) when (socket.CloseStatus is not null && e is not WebSocketException)
        {
            // A stream without a message throws various exception types.
            throw new WebSocketException("The endpoint closed the connection.", e);
        }
        finally
        {
            // The unread rest of a response would be mistaken for the next response.
            if (isFullyRead && socket.State == WebSocketState.Open) idle.Add(open);
            else socket.Dispose();
        }

        ValueTask SendAsync(ReadOnlyMemory<byte> bytes, bool isLast, CancellationToken token) =>
            socket.SendAsync(bytes, WebSocketMessageType.Text, endOfMessage: isLast, token);
    }
}
