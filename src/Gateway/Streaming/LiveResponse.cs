using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace OpSync.Gateway.Streaming;

/// <summary>Starts long-lived responses, with buffering disabled both here and in proxies.</summary>
internal static class LiveResponse
{
    public static PipeWriter Begin(HttpContext context, string contentType)
    {
        IHeaderDictionary headers = context.Response.Headers;
        context.Response.ContentType = contentType;
        headers.CacheControl = "no-store";
        headers["X-Accel-Buffering"] = "no";   // nginx and other proxies buffer responses by default
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        return context.Response.BodyWriter;
    }
}
