using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace OpSync.Gateway.Security;

/// <summary>Audit log of mutating requests. Reads and tokens are never logged.</summary>
internal sealed class AuditLog(RequestDelegate next, ILogger<AuditLog> log)
{
    public async Task InvokeAsync(HttpContext context)
    {
        await next(context);
        HttpRequest request = context.Request;
        if (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method)
            || HttpMethods.IsOptions(request.Method) || !RoutedAuthorization.IsRouted(context))
        {
            return;
        }

        // JSON-RPC uses POST for reads too, so log only requests that were marked as mutating.
        bool mayRead = context.GetEndpoint()?.Metadata.GetMetadata<RpcReadsByPost>() is not null;
        if (mayRead && context.Items[RpcReadsByPost.Changed] is null) return;
        Write(context, log);
    }

    /// <summary>Logs a request's changes so far; for a WebSocket, those of the last message.</summary>
    public static void Write(HttpContext context, ILogger log)
    {
        HttpRequest request = context.Request;
        List<string>? methods = context.Items[RpcReadsByPost.Changed] as List<string>;
        string name = context.User.FindFirst(BearerHandler.NameClaim)?.Value ?? "local caller";
        string scopes = string.Join(' ', context.User.FindAll(BearerHandler.ScopeClaim).Select(c => c.Value));
        Log.Changed(
            log, name, scopes, request.Method,
            methods is null ? request.Path.Value! : $"{request.Path} {string.Join(' ', methods)}", context.Response.StatusCode);
    }
}
