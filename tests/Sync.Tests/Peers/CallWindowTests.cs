using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Tests the window against a source that executes its calls in sequence, and finishes abandoned ones.</summary>
public sealed class CallWindowTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(4);

    [Theory]
    [InlineData(1, 0.02)]
    [InlineData(5, 0.02)]
    [InlineData(5, 1.5)]
    [InlineData(100, 0.2)]
    [InlineData(3_000, 0.2)]
    public void Window_uses_the_capacity_of_a_source_without_timeouts(double perSecond, double latency)
    {
        (int received, int timeouts) = Measure(perSecond, TimeSpan.FromSeconds(latency));

        Assert.InRange(received / 60.0 / perSecond, 0.9, 1.05);
        Assert.Equal(0, timeouts);
    }

    [Fact]
    public void Large_responses_take_more_of_the_window_but_one_always_fits()
    {
        CallWindow window = new(start: 16, max: 1_024);

        Assert.Equal(4, window.CountFree(0, CallWindow.SlotsOf(4 * CallWindow.SlotBytes), TimeSpan.Zero));
        Assert.Equal(1, window.CountFree(0, CallWindow.SlotsOf(64 << 20), TimeSpan.Zero));
        Assert.Equal(0, window.CountFree(16, 1, TimeSpan.Zero));
    }

    [Fact]
    public void Window_that_is_not_used_returns_to_its_initial_size()
    {
        CallWindow window = new(start: 16, max: 1_024);
        window.OnAdmitted(500);
        for (int i = 0; i < 500; i++) window.OnResponse(1, TimeSpan.FromMilliseconds(10), TimeSpan.Zero);
        Assert.InRange(window.Slots, 500, 1_024);

        Assert.Equal(16, window.CountFree(0, 1, TimeSpan.FromMinutes(1)));
    }

    /// <summary>Counts the second minute of a caller with unlimited demand.</summary>
    private static (int Received, int Timeouts) Measure(double perSecond, TimeSpan latency)
    {
        CallWindow window = new(start: 16, max: 1_024);
        Queue<(TimeSpan SentAt, TimeSpan EndsAt)> open = new();
        TimeSpan now = TimeSpan.Zero;
        TimeSpan busyUntil = TimeSpan.Zero;
        (int received, int timeouts) = (0, 0);
        while (now < TimeSpan.FromMinutes(2))
        {
            for (int free = window.CountFree(open.Count, 1, now); free > 0; free--)
            {
                busyUntil = (busyUntil > now ? busyUntil : now) + TimeSpan.FromSeconds(1 / perSecond);
                open.Enqueue((now, busyUntil + latency < now + Timeout ? busyUntil + latency : now + Timeout));
            }

            window.OnAdmitted(open.Count);
            (TimeSpan sentAt, now) = open.Dequeue();
            bool isLate = now - sentAt >= Timeout;
            if (isLate) window.OnTimeout(Timeout, now);
            else window.OnResponse(1, now - sentAt, now);
            if (now < TimeSpan.FromMinutes(1)) continue;
            if (isLate) timeouts++;
            else received++;
        }

        return (received, timeouts);
    }
}
