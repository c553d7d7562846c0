using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class HedgingPolicyTests
{
    private static readonly TimeSpan Least = TimeSpan.FromMilliseconds(50), s_most = TimeSpan.FromSeconds(2);

    private readonly HedgingPolicy _rule = new(0.05, Least, s_most);
    private readonly Random _random = new(1);

    [Fact]
    public void Hedge_delay_covers_nearly_all_response_times()
    {
        Assert.Equal(s_most, _rule.HedgeDelay(weight: 1));
        for (int i = 0; i < 10_000; i++) _rule.AddSample(TimeSpan.FromMilliseconds(200 + (_random.NextDouble() * 100)));
        Assert.InRange(_rule.Median.TotalMilliseconds, 235, 265);
        Assert.InRange(_rule.HedgeDelay(weight: 1).TotalMilliseconds, 285, 315);
        Assert.InRange(_rule.HedgeDelay(weight: 2).TotalMilliseconds, 570, 630);
    }

    [Fact]
    public void Hedge_delay_is_twice_the_median_when_one_response_in_ten_is_slow()
    {
        for (int i = 0; i < 10_000; i++) _rule.AddSample(TimeSpan.FromMilliseconds(_random.Next(10) == 0 ? 2_000 : 100));
        Assert.InRange(_rule.HedgeDelay(weight: 1).TotalMilliseconds, 180, 220);
        Assert.InRange(_rule.HedgeDelay(weight: 1, isUrgent: true).TotalMilliseconds, 180, 220);
        _rule.Count(400, isHedge: false);
        Assert.InRange(_rule.HedgeDelay(weight: 1, isUrgent: true).TotalMilliseconds, 63, 77);
    }

    [Fact]
    public void Old_samples_decay_and_the_hedge_delay_is_clamped()
    {
        for (int i = 0; i < 1_000; i++) _rule.AddSample(TimeSpan.Zero);
        Assert.Equal(Least, _rule.HedgeDelay(weight: 1));
        for (int i = 0; i < 2_000; i++) _rule.AddSample(TimeSpan.FromSeconds(3));
        Assert.InRange(_rule.Median.TotalSeconds, 2.8, 3.2);
        Assert.Equal(s_most, _rule.HedgeDelay(weight: 1));
        _rule.AddSample(TimeSpan.MaxValue);
    }

    [Fact]
    public void Hedged_requests_are_limited_to_a_share_of_requests_plus_an_idle_allowance()
    {
        Assert.True(_rule.Allows(1, isIdle: false));
        _rule.Count(1, isHedge: true);
        Assert.False(_rule.Allows(1, isIdle: false));
        Assert.True(_rule.Allows(HedgingPolicy.IdleMax, isIdle: true));
        Assert.False(_rule.Allows(HedgingPolicy.IdleMax + 1, isIdle: true));
        _rule.Count(200, isHedge: false);
        Assert.True(_rule.Allows(10, isIdle: false));
        Assert.False(_rule.Allows(11, isIdle: false));
        Assert.False(new HedgingPolicy(0, Least, s_most).Allows(1, isIdle: true));
    }
}
