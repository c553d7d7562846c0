using System.Globalization;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>
/// Per-caller rate limiter. Each call in a JSON-RPC batch counts as a request. Unauthorized requests count too, which slows token
/// guessing.
/// </summary>
internal sealed class CallerRateLimiter : IDisposable
{
    /// <summary>Half of the bucket's refill period.</summary>
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(50);

    private readonly IOptionsMonitor<GatewaySettings> _settings;
    private readonly CallerMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly PartitionedRateLimiter<HttpContext> _limiter;

    public CallerRateLimiter(IOptionsMonitor<GatewaySettings> settings, CallerMetrics metrics, TimeProvider time)
    {
        _time = time;
        _settings = settings;
        _metrics = metrics;

        // The rate is part of the key, so a changed rate starts a new bucket.
        _limiter = PartitionedRateLimiter.Create<HttpContext, (Caller Caller, int Rate)>(context =>
        {
            Caller caller = Caller.Of(context);
            return RateLimitPartition.GetTokenBucketLimiter(
                (Caller: caller, Rate: RateOf(caller)), static key => BucketOf(key.Rate));
        });
    }

    /// <summary>
    /// Returns the token bucket options for a rate per second. The bucket refills about 10 times per second, or one token at a
    /// time for low rates.
    /// </summary>
    public static TokenBucketRateLimiterOptions BucketOf(int rate)
    {
        int tokens = Math.Max(1, rate / 10);
        return new TokenBucketRateLimiterOptions
        {
            TokenLimit = rate * 2,
            TokensPerPeriod = tokens,
            ReplenishmentPeriod = TimeSpan.FromSeconds((double)tokens / rate),
            QueueLimit = 0,
        };
    }

    /// <summary>Counts a new request. If the caller is over its limit, responds with 429 and returns true.</summary>
    public async ValueTask<bool> TryRefuseAsync(HttpContext context)
    {
        using RateLimitLease lease = _limiter.AttemptAcquire(context);
        if (lease.IsAcquired) return false;
        Refused(context);
        context.Response.Headers.RetryAfter = lease.TryGetMetadata(MetadataName.RetryAfter, out TimeSpan wait)
            ? Math.Ceiling(wait.TotalSeconds).ToString("F0", CultureInfo.InvariantCulture)
            : "1";
        await Problem.WriteAsync(
            context, StatusCodes.Status429TooManyRequests, "too-many-requests",
            "Rate limit exceeded for this caller. Retry after the time in the Retry-After header.");
        return true;
    }

    public int RateOf(Caller caller)
    {
        GatewaySettings settings = _settings.CurrentValue;
        return HasTokenRate(caller, settings) ? settings.Limits.TokenRate : settings.Limits.AnonymousRate;
    }

    /// <summary>Waits for a token for one more call of an in-flight request.</summary>
    /// <remarks>
    /// Polls instead of using the limiter's queue, where it would take precedence over the same caller's new requests, which do
    /// not wait.
    /// </remarks>
    /// <returns>False on timeout.</returns>
    public async ValueTask<bool> TakeAsync(HttpContext context, TimeSpan timeout)
    {
        for (long start = _time.GetTimestamp(); ;)
        {
            using (RateLimitLease lease = _limiter.AttemptAcquire(context))
            {
                if (lease.IsAcquired) return true;
            }

            if (_time.GetElapsedTime(start) >= timeout)
            {
                Refused(context);
                return false;
            }

            await Task.Delay(PollPeriod, _time, context.RequestAborted);
        }
    }

    public void Dispose() => _limiter.Dispose();

    /// <summary>If no token is configured, local callers get the token rate.</summary>
    private static bool HasTokenRate(Caller caller, GatewaySettings settings) => caller.HasToken || !settings.HasCredentials;

    private void Refused(HttpContext context)
    {
        Caller caller = Caller.Of(context);
        if (HasTokenRate(caller, _settings.CurrentValue)) _metrics.Refused(nameof(GatewayLimits.TokenRate), caller);
        else _metrics.Refused(nameof(GatewayLimits.AnonymousRate), caller);
    }
}
