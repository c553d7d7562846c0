using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Http.Timeouts;
using Microsoft.Net.Http.Headers;
using OpSync.Gateway.Rpc.Sockets;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Rpc;

/// <summary>JSON-RPC over HTTP: reads the body within its limits, has it answered, and keeps what all requests hold in memory bounded.</summary>
internal sealed class RpcEndpoint(
    RpcServer server, SocketServer sockets, GatewayChains chains, GatewaySettings settings, RpcBudgets budgets, CallerRateLimiter rates,
    TimeProvider time, CallerMetrics metrics)
{
    /// <summary>Chains that a refusal names.</summary>
    private const int NamesMax = 8;

    /// <summary>Names for one thing, as execution clients take them: JSON-RPC over HTTP had the latter two in its drafts.</summary>
    public static readonly string[] JsonTypes = ["application/json", "application/json-rpc", "application/jsonrequest"];

    /// <summary>Handles a post, or a WebSocket that is to be opened.</summary>
    /// <param name="name">Id or name of the chain; null for the only one there is.</param>
    public async Task HandleAsync(HttpContext context, string? name)
    {
        GatewayChain? chain = name is not null ? chains.Find(name) : chains.All is [var only] ? only : null;
        if (chain is null)
        {
            string[] names = [.. chains.All.Take(NamesMax).Select(static c => $"/rpc/{c.Name}")];
            await RefuseAsync(context, StatusCodes.Status404NotFound, $"{(name is null ? "the path names no chain" : "this chain is not served here")}: post to {string.Join(", ", names)}");
            return;
        }

        if (context.WebSockets.IsWebSocketRequest)
        {
            await sockets.RunAsync(context, chain);
            return;
        }

        // A web page of another origin cannot send this type without asking first.
        if (!IsJson(context.Request.ContentType))
        {
            await RefuseAsync(context, StatusCodes.Status415UnsupportedMediaType, $"the content type is {JsonTypes[0]}");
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
            // It took too long, or its caller went. What was begun must not look complete.
            if (context.Features.Get<IHttpRequestTimeoutFeature>()?.RequestTimeoutToken.IsCancellationRequested == true)
                metrics.Refused(nameof(GatewayLimits.RequestTimeout));
            context.Abort();
        }
    }

    /// <summary>Reads the body, or answers what is wrong with it.</summary>
    private async Task<bool> ReadAsync(HttpContext context, RequestBody body, bool isLong)
    {
        RpcLimits limits = settings.RpcLimits;
        int bytesMax = isLong ? limits.PostBodyBytesMax : limits.BodyBytesMax;

        // The server counts the framing of chunks too, up to five bytes for each byte; the exact limit is kept here.
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } feature) feature.MaxRequestBodySize = 8L * bytesMax;
        RequestBody.Outcome outcome = context.Request.ContentLength > bytesMax
            ? RequestBody.Outcome.TooLong
            : await body.ReadAsync(context.Request.BodyReader, isLong ? limits.PostBodyTimeout : limits.BodyTimeout, time);
        if (outcome == RequestBody.Outcome.Read) return true;
        (int status, string text) = RequestBody.Refuse(context, outcome, bytesMax, metrics, isLong);
        await RefuseAsync(context, status, text);
        return false;
    }

    private static bool IsJson(string? contentType) =>
        MediaTypeHeaderValue.TryParse(contentType, out MediaTypeHeaderValue? type) && JsonTypes.Contains(type.MediaType.ToString(), StringComparer.OrdinalIgnoreCase);

    /// <summary>Answers a request that comes to no call.</summary>
    public static Task RefuseAsync(HttpContext context, int status, string why)
    {
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync($"{{\"jsonrpc\":\"2.0\",\"id\":null,\"error\":{{\"code\":-32600,\"message\":\"{why}\"}}}}");
    }
}
