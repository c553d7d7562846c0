using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Net.Http.Headers;

namespace OpSync.Gateway.Endpoints;

/// <summary>
/// Rewrites the charset of a request's content type, because ASP.NET Core's JSON reader throws on one that is quoted or that .NET
/// does not know, such as <c>utf8</c>. An unknown one means UTF-8, as in RFC 8259, so a body with other bytes gets 400.
/// </summary>
internal sealed class CharsetNormalizer(RequestDelegate next)
{
    public Task InvokeAsync(HttpContext context)
    {
        if (MediaTypeHeaderValue.TryParse(context.Request.ContentType, out MediaTypeHeaderValue? type) && type.Charset.HasValue)
        {
            Encoding encoding = EncodingOf(HeaderUtilities.RemoveQuotes(type.Charset).ToString());
            context.Request.ContentType = $"{type.MediaType}; charset={encoding.WebName}";
        }

        return next(context);
    }

    private static Encoding EncodingOf(string charset)
    {
        try
        {
            return Encoding.GetEncoding(charset);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return Encoding.UTF8;
        }
    }
}
