using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Security;

namespace OpSync.Gateway.Endpoints;

/// <summary>
/// Implements the <c>Idempotency-Key</c> header: a POST repeated with the same key and body gets the first response and is not
/// executed again.
/// </summary>
internal sealed class IdempotencyFilter(IdempotencyCache cache) : IEndpointFilter
{
    public const string Header = "Idempotency-Key";
    private const int KeyLengthMax = 128;

    public async ValueTask<object?> InvokeAsync(EndpointFilterInvocationContext context, EndpointFilterDelegate next)
    {
        HttpContext http = context.HttpContext;
        StringValues header = http.Request.Headers[Header];
        if (header.Count == 0) return await next(context);
        if (header is not [{ Length: > 0 and <= KeyLengthMax } key] || !Ascii.IsValid(key))
        {
            return Problem.Bad(
                "bad-idempotency-key", $"{Header} must be a single value of 1 to {KeyLengthMax} ASCII characters.");
        }

        object? body = context.Arguments.FirstOrDefault(
            a => a is not null && a.GetType().Namespace == typeof(Json.GatewayJson).Namespace);
        IdempotencyCache.Name name = new(Caller.Of(http), http.Request.Path, key);
        if (await cache.RunAsync(name, body, async () => await next(context)) is { } first) return first;
        return Problem.Refused("idempotency-key-reused", $"This {Header} was already used with a different body.");
    }
}
