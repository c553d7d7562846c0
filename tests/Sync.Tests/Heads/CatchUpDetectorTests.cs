using OpSync.Sync.Heads;

namespace OpSync.Sync.Tests.Heads;

public sealed class CatchUpDetectorTests
{
    private static readonly DateTimeOffset Start = new(2026, 12, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Floor = TimeSpan.FromSeconds(30);

    [Fact]
    public void Nothing_that_ever_came_is_never_caught_up() =>
        Assert.False(new CatchUpDetector(Floor).IsCaughtUp(Start + TimeSpan.FromDays(9)));

    [Fact]
    public void Fewer_than_three_gaps_wait_for_the_floor()
    {
        CatchUpDetector tracker = After(blocks: 3, behind: TimeSpan.FromHours(1), pace: 0.01);
        Assert.False(tracker.IsCaughtUp(Last(3, 0.01) + Floor - TimeSpan.FromSeconds(1)));
        Assert.True(tracker.IsCaughtUp(Last(3, 0.01) + Floor));
    }

    [Fact]
    public void Blocks_faster_than_they_are_made_are_not_the_end() =>
        Assert.False(
            After(blocks: 20, behind: TimeSpan.FromMinutes(1), pace: 0.1).IsCaughtUp(Last(20, 0.1) + TimeSpan.FromSeconds(0.1)));

    [Fact]
    public void Blocks_at_the_pace_at_which_they_are_made_are_the_end() =>
        Assert.True(
            After(blocks: 20, behind: TimeSpan.FromSeconds(1), pace: 2).IsCaughtUp(Last(20, 2) + TimeSpan.FromSeconds(2)));

    [Fact]
    public void Silence_that_is_allowed_grows_with_the_age()
    {
        CatchUpDetector tracker = After(blocks: 20, behind: TimeSpan.FromHours(10), pace: 0.01);
        Assert.False(tracker.IsCaughtUp(Last(20, 0.01) + TimeSpan.FromMinutes(5)));
        Assert.True(tracker.IsCaughtUp(Last(20, 0.01) + TimeSpan.FromMinutes(7)));
    }

    [Fact]
    public void Without_a_floor_it_is_caught_up_at_once() =>
        Assert.True(After(2, TimeSpan.FromHours(1), 1, floor: TimeSpan.Zero).IsCaughtUp(Last(2, 1)));

    [Fact]
    public void Peer_that_gives_blocks_at_the_chains_pace_does_not_keep_us_for_ever()
    {
        // A block every 2 s is never more than 2 s of silence. Blocks and their times count, not what the peer claims to have.
        CatchUpDetector tracker = After(blocks: 200, behind: TimeSpan.FromSeconds(100), pace: 2);
        Assert.True(tracker.IsCaughtUp(Last(200, 2) + TimeSpan.FromSeconds(20)));
    }

    /// <summary>100 blocks of it are made in 20 s, so that it would soon be far behind.</summary>
    [Fact]
    public void Fast_chain_that_stands_still_is_caught_up_as_soon_as_a_slow_one()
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

    /// <summary>Blocks that were made every 2 s come at another pace, the last one so far behind our clock.</summary>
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
