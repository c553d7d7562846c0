using System.Globalization;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Http;
using OpSync.Gateway.Problems;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Security;

/// <summary>Requests per second of each caller; of a JSON-RPC batch each call is one. Refused requests are counted too, so that
/// guessing tokens is slow.</summary>
internal sealed class CallerRateLimiter : IDisposable
{
    /// <summary>Half of the time after which a caller may make more.</summary>
    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(50);

    private readonly GatewaySettings _settings;
    private readonly CallerMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly PartitionedRateLimiter<HttpContext> _limiter;

    public CallerRateLimiter(GatewaySettings settings, CallerMetrics metrics, TimeProvider time)
    {
        _time = time;
        _settings = settings;
        _metrics = metrics;

        // With another rate a caller begins a new bucket.
        _limiter = PartitionedRateLimiter.Create<HttpContext, (Caller Caller, int Rate)>(context =>
        {
            Caller caller = Caller.Of(context);
            return RateLimitPartition.GetTokenBucketLimiter(
                (Caller: caller, Rate: RateOf(caller)), static key => BucketOf(key.Rate));
        });
    }

    /// <summary>The bucket of a rate per second. It is refilled by whole tokens about ten times a second, or one by
    /// one.</summary>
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

    /// <summary>Counts a new request. Answers it, and gives true, if the caller may not make it yet.</summary>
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
            "More requests than this caller may make; wait as long as Retry-After says.");
        return true;
    }

    public int RateOf(Caller caller) => HasTokenRate(caller) ? _settings.Limits.TokenRate : _settings.Limits.AnonymousRate;

    /// <summary>Counts one more call of a request that is under way, and waits until the caller may make it.</summary>
    /// <remarks>It does not stand in a queue of the limiter's: there it would be let in before new requests of the same caller, which wait
    /// for nothing.</remarks>
    /// <returns>False where it may still not make it then.</returns>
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

    /// <summary>Local callers are as good as those with a token while no token is configured.</summary>
    private bool HasTokenRate(Caller caller) => caller.HasToken || !_settings.HasCredentials;

    private void Refused(HttpContext context)
    {
        if (HasTokenRate(Caller.Of(context))) _metrics.Refused(nameof(GatewayLimits.TokenRate));
        else _metrics.Refused(nameof(GatewayLimits.AnonymousRate));
    }
}
