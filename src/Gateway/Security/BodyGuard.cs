using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Rpc;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>
/// Buffers the request body within a timeout before the request is processed, because Kestrel's minimum data rate tolerates a
/// slow sender that started fast. JSON-RPC reads its own bodies.
/// </summary>
internal sealed class BodyGuard(
    RequestDelegate next, IOptionsMonitor<GatewaySettings> settings, TimeProvider time, CallerMetrics metrics)
{
    private readonly CallerBudget _bodies =
        new(settings.CurrentValue.Limits.BodiesBytesMax, settings.CurrentValue.Limits.CallerBodiesBytesMax);

    public async Task InvokeAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        bool hasBody = request.ContentLength > 0 || request.Headers.TransferEncoding.Count > 0;
        if (!hasBody || !RoutedAuthorization.IsRouted(context)
            || context.GetEndpoint()?.Metadata.GetMetadata<RpcReadsByPost>() is not null)
        {
            await next(context);
            return;
        }

        // Kestrel's limit was fixed at startup, so apply the current one.
        GatewayLimits limits = settings.CurrentValue.Limits;
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } server)
            server.MaxRequestBodySize = limits.BodyBytesMax;
        using RequestBody body = new(_bodies, Caller.Of(context), limits.BodyBytesMax);
        RequestBody.Outcome outcome = await body.ReadAsync(request.BodyReader, limits.BodyTimeout, time);
        if (outcome != RequestBody.Outcome.Read)
        {
            (int status, string text) = RequestBody.Refuse(context, outcome, limits.BodyBytesMax, metrics);
            string code = status == StatusCodes.Status503ServiceUnavailable ? "busy" : Problem.CodeOf(status);
            await Problem.WriteAsync(context, status, code, text);
            return;
        }

        request.Body = new MemoryStream(body.Content.ToArray(), writable: false);
        await next(context);
    }
}
