using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Tests the adaptive response timeout.</summary>
public sealed class ReplyTimeoutEstimatorTests
{
    private readonly ReplyTimeoutEstimator _timer = new();

    [Fact]
    public void Unknown_peer_gets_the_maximum_timeout() =>
        Assert.Equal(TimeSpan.FromSeconds(10), _timer.Current.For(0));

    [Fact]
    public void Fast_peer_gets_one_second_plus_the_transfer_time()
    {
        for (int i = 0; i < 20; i++) Answer(50, 150, 100_000);
        Assert.Equal(TimeSpan.FromSeconds(1), _timer.Current.For(0));
        Assert.Equal(2, _timer.Current.For(500_000).TotalSeconds, 3);
        Assert.Equal(TimeSpan.FromSeconds(10), _timer.Current.For(10 << 20));
    }

    [Fact]
    public void Peer_with_jitter_gets_a_longer_timeout_than_a_steady_one()
    {
        ReplyTimeoutEstimator steady = new();
        for (int i = 0; i < 50; i++)
        {
            steady.OnResponse(TimeSpan.FromMilliseconds(1_000), TimeSpan.FromMilliseconds(1_000), 0);
            Answer(i % 2 == 0 ? 200 : 1_800, i % 2 == 0 ? 200 : 1_800, 0);
        }

        Assert.InRange(steady.Current.Latency.TotalSeconds, 1.0, 1.2);
        Assert.InRange(_timer.Current.Latency.TotalSeconds, 3, 6);
    }

    [Fact]
    public void Slowest_recent_transfer_extends_every_timeout_until_it_decays()
    {
        for (int i = 0; i < 20; i++) Answer(50, 60, 6_000);
        Answer(50, 3_050, 600_000);
        Assert.InRange(_timer.Current.For(6_000).TotalSeconds, 4.5, 5);
        for (int i = 0; i < 200; i++) Answer(50, 60, 6_000);
        Assert.InRange(_timer.Current.For(6_000).TotalSeconds, 1, 1.2);
    }

    [Fact]
    public void Timeout_doubles_after_each_expiry_until_a_response_arrives()
    {
        Answer(1_000, 1_000, 0);
        double first = _timer.Current.Latency.TotalSeconds;
        _timer.OnTimeout();
        Assert.Equal(2 * first, _timer.Current.Latency.TotalSeconds, 6);
        for (int i = 0; i < 100; i++) _timer.OnTimeout();
        Assert.Equal(TimeSpan.FromSeconds(10), _timer.Current.For(0));
        Answer(1_000, 1_000, 0);
        Assert.InRange(_timer.Current.Latency.TotalSeconds, 1, first);
    }

    [Fact]
    public void Small_or_instant_responses_do_not_update_the_bandwidth_estimate()
    {
        Answer(10, 11, 100);
        Answer(10, 10, 1_000_000);
        Assert.Equal(ReplyTimeoutEstimator.BytesPerSecondUnknown / 2, _timer.Current.BytesPerSecond);
    }

    private void Answer(int firstByte, int elapsed, int bytes) =>
        _timer.OnResponse(TimeSpan.FromMilliseconds(firstByte), TimeSpan.FromMilliseconds(elapsed), bytes);
}
