using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>
/// Per-caller rate limiter. Each call in a JSON-RPC batch counts as a request. Unauthorized requests count too, which slows token
/// guessing.
/// </summary>
internal sealed class CallerRateLimiter(IOptionsMonitor<GatewaySettings> settings, CallerMetrics metrics, TimeProvider time)
{
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(50);

    private readonly CallerBuckets _buckets = new(time);

    /// <summary>Counts a new request. If the caller is over its limit, responds with 429 and returns true.</summary>
    public async ValueTask<bool> TryRefuseAsync(HttpContext context)
    {
        Caller caller = Caller.Of(context);
        if (_buckets.TryTake(caller, RateOf(caller))) return false;
        Refused(caller);
        context.Response.Headers.RetryAfter = "1";   // the lowest rate is one request per second
        await Problem.WriteAsync(
            context, StatusCodes.Status429TooManyRequests, "too-many-requests",
            "Rate limit exceeded for this caller. Retry after the time in the Retry-After header.");
        return true;
    }

    public int RateOf(Caller caller)
    {
        GatewaySettings current = settings.CurrentValue;
        return HasTokenRate(caller, current) ? current.Limits.TokenRate : current.Limits.AnonymousRate;
    }

    /// <summary>Waits for a token for one more call of an in-flight request.</summary>
    /// <remarks>
    /// Polls instead of reserving a token, which would take precedence over the same caller's new requests. Those do not wait.
    /// </remarks>
    /// <returns>False on timeout.</returns>
    public async ValueTask<bool> TakeAsync(HttpContext context, TimeSpan timeout)
    {
        Caller caller = Caller.Of(context);
        long start = time.GetTimestamp();
        while (!_buckets.TryTake(caller, RateOf(caller)))
        {
            if (time.GetElapsedTime(start) >= timeout)
            {
                Refused(caller);
                return false;
            }

            await Task.Delay(PollPeriod, time, context.RequestAborted);
        }

        return true;
    }

    /// <summary>If no token is configured, local callers get the token rate.</summary>
    private static bool HasTokenRate(Caller caller, GatewaySettings settings) => caller.HasToken || !settings.HasCredentials;

    private void Refused(Caller caller)
    {
        if (HasTokenRate(caller, settings.CurrentValue)) metrics.Refused(nameof(GatewayLimits.TokenRate), caller);
        else metrics.Refused(nameof(GatewayLimits.AnonymousRate), caller);
    }
}
