using OpSync.Sync.Fetching;

namespace OpSync.Sync.Tests.Fetching;

/// <summary>Polls a simulated source in virtual time.</summary>
public sealed class SourcePollScheduleTests
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(4);

    private static readonly TimeSpan BlockTime = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData(2.0)]
    [InlineData(1.0)]
    [InlineData(0.2)]
    public void New_blocks_are_seen_within_a_quarter_second_on_average_with_at_most_two_polls_each(double blockSeconds)
    {
        for (int seed = 0; seed < 20; seed++)
        {
            Random random = new(seed);
            double phase = random.NextDouble() * blockSeconds;
            double[] arrivals =
                [.. Enumerable.Range(0, 500).Select(n => phase + (blockSeconds * (n + (random.NextDouble() / 8))))];
            SourcePollSchedule schedule = new(Period);
            List<double> delays = [];
            int polls = 0;
            for (double now = 0; delays.Count < arrivals.Length; polls++)
            {
                while (delays.Count < arrivals.Length && arrivals[delays.Count] <= now) delays.Add(now - arrivals[delays.Count]);
                now += schedule.OnHead((ulong)delays.Count, TimeSpan.FromSeconds(blockSeconds)).TotalSeconds;
            }

            Assert.InRange(delays.Average(), 0, 0.25);
            Assert.InRange(polls, 0, 2 * arrivals.Length);
        }
    }

    [Fact]
    public void Stalled_source_is_polled_at_the_longest_interval()
    {
        SourcePollSchedule schedule = new(Period);
        for (int poll = 0; poll < 20; poll++) schedule.OnHead(7, BlockTime);
        Assert.Equal(Period, schedule.OnHead(7, BlockTime));
        Assert.InRange(schedule.OnHead(8, BlockTime), BlockTime / 2, BlockTime);
    }

    [Fact]
    public void Source_that_allows_one_poll_per_second_rejects_fewer_than_one_percent()
    {
        SourcePollSchedule schedule = new(Period);
        TimeSpan delay = Period;
        int rejected = 0;
        for (ulong poll = 0; poll < 2_000; poll++)
        {
            bool isRejected = delay < TimeSpan.FromSeconds(1);
            if (isRejected) rejected++;
            delay = isRejected ? schedule.OnRateLimited(TimeSpan.Zero) : schedule.OnHead(poll, TimeSpan.FromSeconds(0.2));
        }

        Assert.InRange(rejected, 1, 19);
    }

    [Theory]
    [InlineData(0, 4)]
    [InlineData(9, 9)]
    [InlineData(300, 20)]
    public void Requested_retry_delay_is_honored_within_bounds(int requested, int expected) => Assert.Equal(
        TimeSpan.FromSeconds(expected), new SourcePollSchedule(Period).OnRateLimited(TimeSpan.FromSeconds(requested)));
}
