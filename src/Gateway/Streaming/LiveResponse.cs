using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;

namespace OpSync.Gateway.Streaming;

/// <summary>Starts long-lived responses, with buffering disabled in proxies. The caller flushes each record.</summary>
/// <remarks>
/// Do not call <c>DisableBuffering</c>. Kestrel ignores it, and an encoder would then flush after every 4 KiB of a record, which
/// costs CPU time and compresses worse.
/// </remarks>
internal static class LiveResponse
{
    public static PipeWriter Begin(HttpContext context, string contentType)
    {
        IHeaderDictionary headers = context.Response.Headers;
        context.Response.ContentType = contentType;
        headers.CacheControl = "no-store";
        headers["X-Accel-Buffering"] = "no";   // nginx and other proxies buffer responses by default
        return context.Response.BodyWriter;
    }
}
