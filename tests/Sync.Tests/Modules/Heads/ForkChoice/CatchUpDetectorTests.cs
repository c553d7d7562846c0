using OpSync.Modules.Heads.ForkChoice;

namespace OpSync.Sync.Tests.Modules.Heads.ForkChoice;

public sealed class CatchUpDetectorTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Floor = TimeSpan.FromSeconds(30);

    [Fact]
    public void Tracker_without_any_block_is_never_caught_up() =>
        Assert.False(new CatchUpDetector(Floor).IsCaughtUp(Start + TimeSpan.FromDays(9)));

    [Fact]
    public void Chain_with_only_three_received_blocks_is_caught_up_after_the_minimum_idle_time()
    {
        CatchUpDetector tracker = After(blocks: 3, behind: TimeSpan.FromHours(1), pace: 0.01);
        Assert.False(tracker.IsCaughtUp(Last(3, 0.01) + Floor - TimeSpan.FromSeconds(1)));
        Assert.True(tracker.IsCaughtUp(Last(3, 0.01) + Floor));
    }

    [Fact]
    public void Blocks_arriving_faster_than_the_block_time_mean_not_caught_up() =>
        Assert.False(
            After(blocks: 20, behind: TimeSpan.FromMinutes(1), pace: 0.1).IsCaughtUp(Last(20, 0.1) + TimeSpan.FromSeconds(0.1)));

    [Fact]
    public void Blocks_arriving_at_the_block_time_mean_caught_up() =>
        Assert.True(
            After(blocks: 20, behind: TimeSpan.FromSeconds(1), pace: 2).IsCaughtUp(Last(20, 2) + TimeSpan.FromSeconds(2)));

    [Fact]
    public void Required_idle_time_grows_with_the_age_of_the_last_block()
    {
        CatchUpDetector tracker = After(blocks: 20, behind: TimeSpan.FromHours(10), pace: 0.01);
        Assert.False(tracker.IsCaughtUp(Last(20, 0.01) + TimeSpan.FromMinutes(5)));
        Assert.True(tracker.IsCaughtUp(Last(20, 0.01) + TimeSpan.FromMinutes(7)));
    }

    [Fact]
    public void Chain_with_two_received_blocks_is_caught_up_immediately_if_the_minimum_idle_time_is_zero() =>
        Assert.True(After(2, TimeSpan.FromHours(1), 1, floor: TimeSpan.Zero).IsCaughtUp(Last(2, 1)));

    [Fact]
    public void Peer_that_trickles_blocks_at_the_block_time_cannot_delay_catching_up_forever()
    {
        // With a block every 2 s, the idle time never exceeds 2 s. Only blocks and their timestamps count, not what the peer
        // claims to have.
        CatchUpDetector tracker = After(blocks: 200, behind: TimeSpan.FromSeconds(100), pace: 2);
        Assert.True(tracker.IsCaughtUp(Last(200, 2) + TimeSpan.FromSeconds(20)));
    }

    /// <summary>The fast chain produces 100 blocks in 20 s, so it would soon appear far behind.</summary>
    [Fact]
    public void Stalled_fast_chain_is_caught_up_no_later_than_a_slow_one()
    {
        TimeSpan slow = Silence(2_000), fast = Silence(200);
        Assert.InRange(fast, TimeSpan.Zero, slow);
        Assert.InRange(slow, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));

        static TimeSpan Silence(int milliseconds)
        {
            CatchUpDetector tracker = new(Floor);
            DateTimeOffset now = Start;
            for (int i = 0; i < 20; i++) tracker.OnBlock(now = Start.AddMilliseconds(i * milliseconds), 1, now);
            DateTimeOffset last = now;
            while (!tracker.IsCaughtUp(now) && now - last < TimeSpan.FromMinutes(5)) now = now.AddMilliseconds(100);
            return now - last;
        }
    }

    /// <summary>
    /// Returns a tracker that received 2-second blocks at the given interval, the last one the given time behind the local clock.
    /// </summary>
    private static CatchUpDetector After(int blocks, TimeSpan behind, double pace, TimeSpan? floor = null)
    {
        CatchUpDetector tracker = new(floor ?? Floor);
        for (int i = 0; i < blocks; i++)
        {
            DateTimeOffset made = Last(blocks, pace) - behind - TimeSpan.FromSeconds(2 * (blocks - 1 - i));
            tracker.OnBlock(made, 1, Start + TimeSpan.FromSeconds(i * pace));
        }

        return tracker;
    }

    private static DateTimeOffset Last(int blocks, double pace) => Start + TimeSpan.FromSeconds((blocks - 1) * pace);
}
