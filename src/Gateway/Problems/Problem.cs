using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using OpSync.Codec.Primitives;
using OpSync.Gateway.Json;

namespace OpSync.Gateway.Problems;

/// <summary>Errors as RFC 9457 problem documents: a stable code, a title and a human-readable detail.</summary>
/// <remarks>Every pair of a status and a code must be in <see cref="ProblemKinds"/>, which decides <c>retry</c>.</remarks>
internal static class Problem
{
    public const string ContentType = "application/problem+json";

    /// <summary>Ends the error message of a command that failed after it was sent.</summary>
    public const string OutcomeUnknown =
        "The outcome is unknown: the change may still take effect. Repeat or reverse the command until it succeeds.";

    /// <summary>Time for a few polls of the trusted sources.</summary>
    private const string RetrySeconds = "5";

    /// <summary>
    /// Leaves quotes unescaped for readability in a terminal. This is safe because browsers do not render the content type as
    /// HTML.
    /// </summary>
    private static readonly GatewayJson Readable = new(
        new JsonSerializerOptions(GatewayJson.Default.Options) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping });

    /// <summary>404: the resource does not exist.</summary>
    public static IResult NotFound(string code, string detail) => Of(StatusCodes.Status404NotFound, code, detail);

    /// <summary>400: the request is malformed.</summary>
    public static IResult Bad(string code, string detail) => Of(StatusCodes.Status400BadRequest, code, detail);

    /// <summary>409: the request conflicts with the current state.</summary>
    public static IResult Conflict(string code, string detail) => Of(StatusCodes.Status409Conflict, code, detail);

    /// <summary>422: the request is well formed but rejected.</summary>
    public static IResult Refused(string code, string detail) => Of(StatusCodes.Status422UnprocessableEntity, code, detail);

    /// <summary>503 if the cause of a refusal is temporary, and otherwise 422.</summary>
    public static IResult Refused(string code, string detail, bool isTemporary) =>
        isTemporary ? Deferred(code, detail) : Refused(code, detail);

    /// <summary>503 with Retry-After: the request is rejected for a cause that ends by itself.</summary>
    public static IResult Deferred(string code, string detail) =>
        new ProblemResult(StatusCodes.Status503ServiceUnavailable, code, detail, RetrySeconds);

    public static IResult Of(int status, string code, string detail) => new ProblemResult(status, code, detail);

    /// <summary>Returns the document of a problem, without secrets.</summary>
    public static ProblemJson ToJson(int status, string code, string detail) => new()
    {
        Type = $"urn:opsync:problem:{code}",
        Title = TitleOf(status),
        Status = status,
        Code = code,
        Detail = Redactor.Redact(detail),
        Retry = ProblemKinds.Find(status, code)?.Retry ?? status == StatusCodes.Status503ServiceUnavailable,
    };

    /// <summary>Writes a problem; does nothing once the response has begun.</summary>
    public static Task WriteAsync(HttpContext context, int status, string code, string detail)
    {
        HttpResponse response = context.Response;
        if (response.HasStarted) return Task.CompletedTask;
        response.StatusCode = status;
        response.ContentType = ContentType;
        response.Headers.ContentEncoding = default;   // may be left over from a response that failed before starting
        byte[] bytes = JsonSerializer.SerializeToUtf8Bytes(ToJson(status, code, detail), Readable.ProblemJson);
        response.ContentLength = bytes.Length;
        return HttpMethods.IsHead(context.Request.Method)
            ? Task.CompletedTask
            : response.Body.WriteAsync(bytes, context.RequestAborted).AsTask();
    }

    /// <summary>Returns the problem code for a status produced by the HTTP server itself.</summary>
    public static string CodeOf(int status) => status switch
    {
        400 => "bad-request",
        404 => "no-such-route",
        405 => "method-not-allowed",
        406 => "not-acceptable",
        408 => "too-slow",
        413 => "body-too-large",
        415 => "unsupported-media-type",
        429 => "too-many-requests",
        504 => "timeout",
        _ => "error",
    };

    private static string TitleOf(int status) => status switch
    {
        400 => "Bad request",
        401 => "Not authorised",
        403 => "Forbidden",
        404 => "Not found",
        405 => "Method not allowed",
        406 => "Not acceptable",
        408 => "Request too slow",
        409 => "Conflict",
        410 => "Gone",
        413 => "Body too large",
        415 => "Unsupported media type",
        421 => "Misdirected request",
        422 => "Refused",
        429 => "Too many requests",
        503 => "Not available",
        504 => "Timed out",
        _ => "Internal error",
    };

    private sealed class ProblemResult(int status, string code, string detail, string? retryAfter = null) : IResult
    {
        public Task ExecuteAsync(HttpContext httpContext)
        {
            if (retryAfter is not null && !httpContext.Response.HasStarted) httpContext.Response.Headers.RetryAfter = retryAfter;
            return WriteAsync(httpContext, status, code, detail);
        }
    }
}
