using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.Net.Http.Headers;
using OpSync.Gateway.Rpc.Sockets;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>
/// JSON-RPC over HTTP: reads the body within its limits, dispatches it, and bounds the memory used by all requests.
/// </summary>
internal sealed class RpcEndpoint(
    RpcServer server, SocketServer sockets, GatewayChains chains,
    GatewaySettings settings, RpcBudgets budgets, CallerRateLimiter rates,
    TimeProvider time, CallerMetrics metrics)
{
    /// <summary>Maximum number of chains listed in an error.</summary>
    private const int NamesMax = 8;

    /// <summary>
    /// Equivalent content types, as accepted by execution clients. The last two come from drafts of JSON-RPC over HTTP.
    /// </summary>
    public static readonly string[] JsonTypes = ["application/json", "application/json-rpc", "application/jsonrequest"];

    /// <summary>Handles a POST or a WebSocket upgrade.</summary>
    /// <param name="name">Chain ID or name; null for the only chain.</param>
    public async Task HandleAsync(HttpContext context, string? name)
    {
        GatewayChain? onlyChain = chains.All is [var only] ? only : null;
        GatewayChain? chain = name is null ? onlyChain : chains.Find(name);
        if (chain is null)
        {
            string[] names = [.. chains.All.Take(NamesMax).Select(static c => $"/rpc/{c.Name}")];
            await RefuseAsync(
                context, StatusCodes.Status404NotFound,
                $"{(name is null ? "the path specifies no chain" : "this chain is not served here")}: "
                    + $"post to {string.Join(", ", names)}");
            return;
        }

        if (context.WebSockets.IsWebSocketRequest)
        {
            await sockets.RunAsync(context, chain);
            return;
        }

        // A cross-origin page cannot send this content type without a CORS preflight.
        if (!IsJson(context.Request.ContentType))
        {
            await RefuseAsync(context, StatusCodes.Status415UnsupportedMediaType, $"the content type must be {JsonTypes[0]}");
            return;
        }

        RpcPermissions permissions = new(context);

        // Only administrators post payloads; all other calls are short.
        bool maybeLong = context.Request.ContentLength is not { } length || length > settings.RpcLimits.BodyBytesMax;
        bool isLong = maybeLong && await permissions.IsAdminAsync();
        Caller id = Caller.Of(context);
        using RequestBody body =
            new(budgets.Bodies, id, isLong ? settings.RpcLimits.PostBodyBytesMax : settings.RpcLimits.BodyBytesMax);
        if (!await ReadAsync(context, body, isLong)) return;

        long start = time.GetTimestamp();
        ValueTask<bool> TakeAsync() => rates.TakeAsync(context, settings.RpcLimits.BatchWaitMax - time.GetElapsedTime(start));
        RpcCaller caller = new(id, permissions.MayChangeAsync, TakeAsync, rates.RateOf(id), context.RequestAborted);
        await RespondAsync(context, chain, body, caller);
    }

    private async Task RespondAsync(HttpContext context, GatewayChain chain, RequestBody body, RpcCaller caller)
    {
        HttpResponse response = context.Response;
        using ResponseBuffer buffer = new(budgets.Responses, caller.Id, settings.RpcLimits.ResponseBytesMax, response.Body);
        response.ContentType = "application/json";
        try
        {
            await server.HandleAsync(chain, body, buffer, caller);
            if (!buffer.HasSent && buffer.Length == 0)
            {
                response.ContentType = null;
                response.StatusCode = StatusCodes.Status204NoContent;
                return;
            }

            if (!buffer.HasSent) response.ContentLength = buffer.Length;
            await buffer.SendAsync(context.RequestAborted);
        }
        catch (OperationCanceledException) when (buffer.HasSent)
        {
            // The request timed out or the caller disconnected. Abort, so that the partial response does not appear complete.
            if (context.Features.Get<IHttpRequestTimeoutFeature>()?.RequestTimeoutToken.IsCancellationRequested == true)
                metrics.Refused(nameof(GatewayLimits.RequestTimeout), caller.Id);
            context.Abort();
        }
    }

    /// <summary>Reads the body, or sends an error response.</summary>
    private async Task<bool> ReadAsync(HttpContext context, RequestBody body, bool isLong)
    {
        RpcLimits limits = settings.RpcLimits;
        int bytesMax = isLong ? limits.PostBodyBytesMax : limits.BodyBytesMax;

        // Kestrel also counts chunk framing, up to 5 bytes per byte, so raise its limit and enforce the exact one here.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } feature)
            feature.MaxRequestBodySize = 8L * bytesMax;
        TimeSpan timeout = isLong ? limits.PostBodyTimeout : limits.BodyTimeout;
        RequestBody.Outcome outcome = context.Request.ContentLength > bytesMax
            ? RequestBody.Outcome.TooLong
            : await body.ReadAsync(context.Request.BodyReader, timeout, time);
        if (outcome == RequestBody.Outcome.Read) return true;
        (int status, string text) = RequestBody.Refuse(context, outcome, bytesMax, metrics, isLong);
        await RefuseAsync(context, status, text);
        return false;
    }

    private static bool IsJson(string? contentType) =>
        MediaTypeHeaderValue.TryParse(contentType, out MediaTypeHeaderValue? type)
        && JsonTypes.Contains(type.MediaType.ToString(), StringComparer.OrdinalIgnoreCase);

    /// <summary>Rejects a request before any call is dispatched.</summary>
    public static Task RefuseAsync(HttpContext context, int status, string why)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(
            $"{{\"jsonrpc\":\"2.0\",\"id\":null,\"error\":{{\"code\":-32600,\"message\":\"{why}\"}}}}");
    }
}
