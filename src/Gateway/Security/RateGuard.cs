using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.RateLimiting;

namespace OpSync.Gateway.Security;

/// <remarks>Replaces ASP.NET Core's rate limiting middleware, whose timer outlives the gateway and keeps it in memory.</remarks>
internal sealed class RateGuard(RequestDelegate next, CallerRateLimiter rates)
{
    public async Task InvokeAsync(HttpContext context)
    {
        bool isFree = context.GetEndpoint()?.Metadata.GetMetadata<DisableRateLimitingAttribute>() is not null;
        if (isFree || !await rates.TryRefuseAsync(context)) await next(context);
    }
}
