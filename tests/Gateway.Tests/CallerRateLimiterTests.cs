using System.Threading.RateLimiting;
using OpSync.Gateway.Security;
using Xunit;

namespace OpSync.Gateway.Tests;

/// <summary>The limiter adds whole tokens but still achieves the configured rate.</summary>
public sealed class CallerRateLimiterTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(19)]
    [InlineData(200)]
    [InlineData(20_000)]
    public void Bucket_is_refilled_at_the_rate(int rate)
    {
        TokenBucketRateLimiterOptions bucket = CallerRateLimiter.BucketOf(rate);

        Assert.Equal(rate, bucket.TokensPerPeriod / bucket.ReplenishmentPeriod.TotalSeconds, rate * 0.001);
    }
}
