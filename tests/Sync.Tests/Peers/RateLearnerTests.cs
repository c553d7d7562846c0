using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

public sealed class RateLearnerTests
{
    private static readonly TimeSpan Way = TimeSpan.FromMilliseconds(100);
    private TimeSpan _now = TimeSpan.FromSeconds(1_000);

    [Fact]
    public void One_slow_round_keeps_the_rate_and_two_in_a_row_reduce_it_slightly()
    {
        RateLearner learner = Known();
        Round(learner, late: TimeSpan.FromMilliseconds(300));
        Assert.Equal(4, learner.Rate);
        Round(learner, late: TimeSpan.Zero);
        Round(learner, late: TimeSpan.FromMilliseconds(300));
        Assert.Equal(4, learner.Rate);
        Round(learner, late: TimeSpan.FromMilliseconds(300), between: TimeSpan.FromMilliseconds(500));
        Assert.InRange(learner.Rate, 4 * 0.85, 4 * 0.9);
    }

    [Fact]
    public void Long_server_queue_immediately_reduces_the_rate_to_the_observed_throughput()
    {
        RateLearner learner = Known();
        Round(learner, late: TimeSpan.FromSeconds(1.5), between: TimeSpan.FromMilliseconds(500));
        Assert.InRange(learner.Rate, 1.8, 2);
    }

    private RateLearner Known()
    {
        RateLearner learner = new(4, 4, _now);
        Round(learner, late: TimeSpan.Zero);
        return learner;
    }

    /// <summary>Simulates one full round of 8 responses during which the rate limit was the bottleneck.</summary>
    private void Round(RateLearner learner, TimeSpan late, TimeSpan? between = null)
    {
        learner.OnLimited();
        for (int i = 0; i < 8; i++)
        {
            _now += between ?? TimeSpan.FromMilliseconds(250);
            learner.OnResponse(Way + late, _now);
        }
    }
}
