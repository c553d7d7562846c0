using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.RateLimiting;

namespace OpSync.Gateway.Security;

/// <remarks>The platform's own middleware keeps a timer after the gateway has ended, and with it the whole gateway.</remarks>
internal sealed class RateGuard(RequestDelegate next, CallerRateLimiter rates)
{
    public async Task InvokeAsync(HttpContext context)
    {
        bool isFree = context.GetEndpoint()?.Metadata.GetMetadata<DisableRateLimitingAttribute>() is not null;
        if (isFree || !await rates.TryRefuseAsync(context)) await next(context);
    }
}
