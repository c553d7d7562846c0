using System.Buffers;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Heads;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc.Sockets;

/// <summary>
/// JSON-RPC over WebSockets. Each message is handled like an HTTP request, interleaved with subscription notifications. Several
/// messages are handled concurrently so that a small call does not wait for a large one, so responses may be out of order, as in
/// geth.
/// </summary>
internal sealed class SocketServer(
    RpcServer server, HeadFeeds feeds, GatewaySettings settings, RpcBudgets budgets, CallerRateLimiter rates, TimeProvider time,
    CallerMetrics metrics, IHostApplicationLifetime lifetime, ILogger<AuditLog> auditLog, GatewayChains chains)
{
    private const int ReceiveBytes = 8 << 10;

    /// <summary>Maximum concurrent messages per connection. Further messages are not read.</summary>
    private const int ConcurrencyMax = 8;

    /// <summary>Opens a connection and serves it until either side ends it.</summary>
    public async Task RunAsync(HttpContext context, GatewayChain chain)
    {
        // Browsers do not apply CORS to WebSockets, so the server must check the origin itself.
        if (LocalGuard.IsForeignPage(context.Request) && !LocalGuard.IsNamedOrigin(context.Request, settings))
        {
            await RpcEndpoint.RefuseAsync(
                context, StatusCodes.Status403Forbidden,
                "this origin is not allowed: add it to the setting http.corsOrigins");
            return;
        }

        Caller caller = Caller.Of(context);
        if (budgets.Sockets.TryEnter(caller) is { } refusal)
        {
            await RpcEndpoint.RefuseAsync(context, refusal.Status, refusal.Text);
            return;
        }

        try
        {
            context.Features.Get<IHttpRequestTimeoutFeature>()?.DisableTimeout();
            if (context.Features.Get<IHttpMetricsTagsFeature>() is { } measured)
                measured.MetricsDisabled = true;   // the connection's duration is not a response time
            using WebSocket socket = await context.WebSockets.AcceptWebSocketAsync();
            using SocketWriter writer = new(socket, settings.RpcLimits.SocketSendTimeout, time);
            await ServeAsync(context, chain, caller, socket, writer);
        }
        finally
        {
            budgets.Sockets.Leave(caller);
        }
    }

    private async Task ServeAsync(HttpContext context, GatewayChain chain, Caller id, WebSocket socket, SocketWriter writer)
    {
        RpcPermissions permissions = new(context);
        int bytesMax = await permissions.IsAdminAsync() ? settings.RpcLimits.PostBodyBytesMax : settings.RpcLimits.BodyBytesMax;
        await using CancellationTokenRegistration aborted = context.RequestAborted.Register(writer.Abort);
        await using CancellationTokenRegistration stopping = lifetime.ApplicationStopping.Register(
            () => _ = writer.CloseAsync(WebSocketCloseStatus.EndpointUnavailable, "OpSync is shutting down"));
        await using Subscriptions subscriptions = new(feeds, writer, settings.RpcLimits.SubscriptionsMax, time, auditLog);
        List<Task> inFlight = [];
        try
        {
            while (true)
            {
                RequestBody? body = new(budgets.Bodies, id, bytesMax);
                try
                {
                    if (!await ReadAsync(socket, writer, body, bytesMax)) return;
                    // This side has closed; wait for the client's close frame.
                    if (socket.State != WebSocketState.Open) continue;
                    inFlight.Add(HandleAsync(context, chain, id, body, permissions, subscriptions, writer));
                    body = null;   // the handler owns it
                }
                finally
                {
                    body?.Dispose();
                }

                if (inFlight.Count == ConcurrencyMax) await Task.WhenAny(inFlight);
                foreach (Task done in inFlight.Where(static a => a.IsCompleted).ToArray())
                {
                    inFlight.Remove(done);
                    await done;
                }
            }
        }
        catch (Exception e) when (SocketWriter.IsEnd(e))
        {
            // The connection was lost, or the client stopped reading.
        }
        finally
        {
            writer.Abort();   // otherwise pending sends could wait for a disconnected client
            await Task.WhenAll(inFlight).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (inFlight.Find(static a => a.Exception?.InnerException is { } e && !SocketWriter.IsEnd(e)) is { } failed)
            await failed;
    }

    /// <summary>Handles one message. Any exception aborts the connection.</summary>
    private async Task HandleAsync(
        HttpContext context, GatewayChain chain, Caller id, RequestBody body,
        RpcPermissions permissions, Subscriptions subscriptions,
        SocketWriter writer)
    {
        await Task.Yield();
        using RequestBody disposed = body;
        try
        {
            long start = time.GetTimestamp();
            ValueTask<bool> TakeAsync() =>
                rates.TakeAsync(context, settings.RpcLimits.BatchWaitMax - time.GetElapsedTime(start));
            RpcCaller caller = new(id, permissions.MayChangeAsync, TakeAsync, rates.RateOf(id), writer.Ended)
            {
                IsCounted = await TakeAsync(),
                Subscriptions = subscriptions,
            };
            await HandleAsync(chain, body, caller, writer);
            subscriptions.Start(caller.Subscribed);
            permissions.FlushAudit(() => AuditLog.Write(context, auditLog));
        }
        catch
        {
            writer.Abort();
            throw;
        }
    }

    private async Task HandleAsync(GatewayChain chain, RequestBody body, RpcCaller caller, SocketWriter writer)
    {
        await using SocketMessage message = new(writer);
        using ResponseBuffer response = new(budgets.Responses, caller.Id, settings.RpcLimits.ResponseBytesMax, message);
        await server.HandleAsync(chains.Find(chain.ChainId)!, body, response, caller);   // settings may have been reloaded
        if (!response.HasSent && response.Length <= ResponseBuffer.SliceBytes)
        {
            if (response.Length > 0) await writer.SendAsync(response.Written);
            return;
        }

        await response.SendAsync(caller.Aborted);
        await message.EndAsync();
    }

    /// <summary>Reads a message, or closes the connection with a reason.</summary>
    /// <returns>False if the connection has ended.</returns>
    private async Task<bool> ReadAsync(WebSocket socket, SocketWriter writer, RequestBody body, int bytesMax)
    {
        byte[] part = ArrayPool<byte>.Shared.Rent(ReceiveBytes);
        try
        {
            // A connection may be idle indefinitely, but a started message is subject to the body timeout, as over HTTP.
            ValueWebSocketReceiveResult received = await socket.ReceiveAsync(part.AsMemory(), writer.Ended);
            using CancellationTokenSource deadline = new(settings.RpcLimits.BodyTimeout, time);
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, writer.Ended);
            while (received.MessageType != WebSocketMessageType.Close)
            {
                RequestBody.Outcome outcome = body.Append(new ReadOnlySequence<byte>(part, 0, received.Count));
                if (outcome != RequestBody.Outcome.Read)
                {
                    bool isLong = outcome == RequestBody.Outcome.TooLong;
                    metrics.Refused(isLong ? nameof(RpcLimits.BodyBytesMax) : nameof(RpcLimits.BodiesBytesMax), body.Caller);
                    await writer.CloseAsync(
                        isLong ? WebSocketCloseStatus.MessageTooBig : WebSocketCloseStatus.PolicyViolation,
                        isLong
                            ? $"the message is larger than {bytesMax} bytes"
                            : "too many messages are being received");

                    // Drain the input: disconnecting with unread data could discard the close reason.
                    while (received.MessageType != WebSocketMessageType.Close)
                        received = await socket.ReceiveAsync(part.AsMemory(), writer.Ended);
                    return false;
                }

                if (received.EndOfMessage) return true;
                received = await socket.ReceiveAsync(part.AsMemory(), either.Token);
            }

            await writer.CloseAsync(WebSocketCloseStatus.NormalClosure, "");
            return false;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(part);
        }
    }
}
