using OpSync.Codec.Primitives;
using Xunit;

namespace OpSync.Codec.Tests.Primitives;

public sealed class BackoffTests
{
    [Theory]
    [InlineData(-1, 3)]
    [InlineData(0, 3)]
    [InlineData(1, 6)]
    [InlineData(4, 48)]
    [InlineData(5, 60)]
    [InlineData(64, 60)]
    [InlineData(int.MaxValue, 60)]
    public void Delay_doubles_up_to_the_limit_without_overflow(int earlierFailures, int seconds) => Assert.Equal(
        TimeSpan.FromSeconds(seconds), new Backoff(TimeSpan.FromSeconds(3), TimeSpan.FromMinutes(1)).After(earlierFailures));

    [Fact]
    public void Repeated_Next_calls_return_the_same_delays_as_After_for_each_failure_count()
    {
        Backoff backoff = new(TimeSpan.FromMilliseconds(250), doublingsMax: 4);
        TimeSpan delay = TimeSpan.Zero;
        for (int failures = 0; failures < 10; failures++) Assert.Equal(backoff.After(failures), delay = backoff.Next(delay));
        Assert.Equal(TimeSpan.FromSeconds(4), delay);
    }
}
