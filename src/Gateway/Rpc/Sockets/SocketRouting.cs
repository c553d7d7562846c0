using Microsoft.AspNetCore.Http;

namespace OpSync.Gateway.Rpc.Sockets;

/// <summary>
/// Routes WebSocket upgrades to the JSON-RPC POST routes. Upgrades use GET, which on these paths is unmapped or serves the
/// dashboard.
/// </summary>
internal sealed class SocketRouting(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context)
    {
        if (IsRpc(context.Request.Path) && context.WebSockets.IsWebSocketRequest) context.Request.Method = HttpMethods.Post;
        return next(context);
    }

    private static bool IsRpc(PathString path) =>
        path.Value is null or "" or "/" || path.StartsWithSegments("/rpc", StringComparison.OrdinalIgnoreCase);
}
