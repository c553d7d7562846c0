using OpSync.Codec.Primitives;
using Xunit;

namespace OpSync.Codec.Tests.Primitives;

public sealed class GcraLimiterTests
{
    [Fact]
    public void Idle_time_does_not_raise_the_burst()
    {
        GcraLimiter limiter = new(burst: 8, perSecond: 1);
        Assert.True(limiter.TryTake(TimeSpan.Zero));

        Assert.Equal(8, Enumerable.Range(0, 100).Count(_ => limiter.TryTake(TimeSpan.FromHours(1))));
    }

    [Fact]
    public void Rejected_request_takes_no_tokens()
    {
        GcraLimiter limiter = new(burst: 10, perSecond: 2);
        Assert.True(limiter.TryTake(TimeSpan.Zero, cost: 7));

        Assert.False(limiter.TryTake(TimeSpan.Zero, cost: 4));

        Assert.True(limiter.TryTake(TimeSpan.FromSeconds(1), cost: 5));
        Assert.False(limiter.TryTake(TimeSpan.FromSeconds(1)));
    }
}
