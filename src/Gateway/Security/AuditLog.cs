using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace OpSync.Gateway.Security;

/// <summary>Logs who changed what. Reads are not logged, tokens never.</summary>
internal sealed class AuditLog(RequestDelegate next, ILogger<AuditLog> log)
{
    public async Task InvokeAsync(HttpContext context)
    {
        await next(context);
        HttpRequest request = context.Request;
        if (HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method) || HttpMethods.IsOptions(request.Method) || !RoutedAuthorization.IsRouted(context)) return;

        // Most of JSON-RPC reads, though all of it is posted; what changes something says so.
        bool mayRead = context.GetEndpoint()?.Metadata.GetMetadata<RpcReadsByPost>() is not null;
        if (mayRead && context.Items[RpcReadsByPost.Changed] is null) return;
        Write(context, log);
    }

    /// <summary>Logs what a request has changed so far; for a WebSocket that is what its last message did.</summary>
    public static void Write(HttpContext context, ILogger log)
    {
        HttpRequest request = context.Request;
        List<string>? methods = context.Items[RpcReadsByPost.Changed] as List<string>;
        string name = context.User.FindFirst(BearerHandler.NameClaim)?.Value ?? "local caller";
        string scopes = string.Join(' ', context.User.FindAll(BearerHandler.ScopeClaim).Select(c => c.Value));
        Log.Changed(log, name, scopes, request.Method, methods is null ? request.Path.Value! : $"{request.Path} {string.Join(' ', methods)}", context.Response.StatusCode);
    }
}
