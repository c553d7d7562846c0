using OpSync.Gateway.Security;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

public sealed class CallerBucketsTests
{
    private static readonly Caller Reader = Caller.OfToken("reader");

    private readonly FakeTime _time = new();
    private readonly CallerBuckets _buckets;

    public CallerBucketsTests() => _buckets = new CallerBuckets(_time);

    [Theory]
    [InlineData(1)]
    [InlineData(7)]
    [InlineData(19)]
    [InlineData(200)]
    [InlineData(20_000)]
    public void Bucket_is_refilled_at_the_rate_without_a_timer(int rate)
    {
        Drain(Reader, rate);
        int taken = 0;
        for (int step = 0; step < 1_000; step++)
        {
            _time.Advance(TimeSpan.FromMilliseconds(10));
            taken += Drain(Reader, rate);
        }

        Assert.InRange(taken, (10 * rate) - 1, 10 * rate);
        Assert.Equal(0, _time.TimersArmed);
    }

    [Fact]
    public void Burst_is_two_seconds_of_the_rate_also_after_a_long_pause()
    {
        Assert.Equal(20, Drain(Reader, 10));

        _time.Advance(TimeSpan.FromHours(1));

        Assert.Equal(20, Drain(Reader, 10));
    }

    [Fact]
    public void Changed_rate_starts_a_full_bucket()
    {
        Drain(Reader, 10);

        Assert.Equal(6, Drain(Reader, 3));
    }

    [Fact]
    public void Many_new_callers_get_their_own_buckets_and_do_not_refill_an_empty_one()
    {
        Drain(Reader, 1);

        for (int i = 0; i <= 2 * Caller.BucketsMax; i++) Assert.True(_buckets.TryTake(Caller.OfToken($"token-{i}"), 1));

        Assert.False(_buckets.TryTake(Reader, 1));
    }

    private int Drain(Caller caller, int rate)
    {
        int taken = 0;
        while (_buckets.TryTake(caller, rate)) taken++;
        return taken;
    }
}
