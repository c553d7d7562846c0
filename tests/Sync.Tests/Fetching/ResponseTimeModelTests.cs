using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

public sealed class ResponseTimeModelTests
{
    private const int Small = 6_000;
    private const int Large = 600_000;

    [Fact]
    public void Mixed_response_sizes_separate_latency_from_bandwidth()
    {
        ResponseTimeModel model = default;
        for (int i = 0; i < 100; i++)
        {
            model.AddSample(Small, Time(Small));
            model.AddSample(Large, Time(Large));
        }

        Assert.InRange(model.For(Small) / Time(Small), 0.95, 1.05);
        Assert.InRange(model.For(Large) / Time(Large), 0.95, 1.05);

        static TimeSpan Time(int bytes) => TimeSpan.FromSeconds(0.1 + (bytes / 1e6));
    }

    [Fact]
    public void Peers_measured_with_different_block_sizes_are_comparable()
    {
        // One peer has half the latency; the other served large blocks at the same bandwidth.
        ResponseTimeModel near = default, far = default;
        for (int i = 0; i < 20; i++)
        {
            near.AddSample(Small, TimeSpan.FromMilliseconds(150));
            far.AddSample(Large, TimeSpan.FromMilliseconds(330));
        }

        Assert.True(near.For(Large) < far.For(Large));
        Assert.True(near.For(Small) < far.For(Small));
    }

    [Fact]
    public void One_slow_response_barely_moves_the_estimate_but_many_replace_it()
    {
        ResponseTimeModel model = default;
        for (int i = 0; i < 20; i++) model.AddSample(Small, TimeSpan.FromMilliseconds(100));
        model.AddSample(Small, TimeSpan.FromSeconds(10));
        Assert.InRange(model.For(Small).TotalMilliseconds, 100, 155);
        for (int i = 0; i < 60; i++) model.AddSample(Small, TimeSpan.FromSeconds(10));
        Assert.InRange(model.For(Small).TotalSeconds, 9, 10);
    }

    [Fact]
    public void First_large_response_reveals_low_bandwidth_immediately()
    {
        ResponseTimeModel model = default;
        model.AddSample(Small, TimeSpan.FromMilliseconds(100));
        Assert.True(model.For(Large) < TimeSpan.FromMilliseconds(200));
        model.AddSample(Large, TimeSpan.FromMilliseconds(700));
        Assert.InRange(model.For(Large).TotalMilliseconds, 650, 750);
    }

    [Fact]
    public void Estimate_adapts_when_an_instant_peer_becomes_slow()
    {
        ResponseTimeModel model = default;
        for (int i = 0; i < 20; i++) model.AddSample(Small, TimeSpan.Zero);
        for (int i = 0; i < 100; i++) model.AddSample(Small, TimeSpan.FromSeconds(1));
        Assert.InRange(model.For(Small).TotalSeconds, 0.9, 1);
    }
}
