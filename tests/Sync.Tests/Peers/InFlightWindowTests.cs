using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>The window grows by 1 per response while it is full. A timeout shrinks it by 2 and freezes it.</summary>
public sealed class InFlightWindowTests
{
    private TimeSpan _now = TimeSpan.FromMinutes(1);

    [Fact]
    public void Window_grows_only_while_all_of_it_is_used_and_never_beyond_its_bounds()
    {
        InFlightWindow window = new(4, 16);
        window.OnAdmitted(3);
        window.OnResponse(16, _now);
        Assert.Equal(4, window.Limit);
        for (int i = 0; i < 100; i++)
        {
            window.OnAdmitted(window.Limit);
            window.OnResponse(i < 50 ? 7 : 100, _now);
            Assert.Equal(i < 50 ? Math.Min(7, 5 + i) : Math.Min(16, i - 42), window.Limit);
        }
    }

    [Fact]
    public void Simultaneous_timeouts_shrink_the_window_once_and_freeze_it()
    {
        InFlightWindow window = new(8, 16);
        window.OnAdmitted(8);
        for (int i = 0; i < 8; i++) window.OnTimeout(_now, floor: 1);
        Assert.Equal(6, window.Limit);

        window.OnAdmitted(6);
        _now += InFlightWindow.Freeze - TimeSpan.FromTicks(1);
        window.OnResponse(16, _now);
        Assert.Equal(6, window.Limit);
        _now += TimeSpan.FromTicks(1);
        window.OnResponse(16, _now);
        Assert.Equal(7, window.Limit);
    }

    [Fact]
    public void Rejections_shrink_the_window_by_a_quarter_per_second_and_freeze_it()
    {
        InFlightWindow window = new(32, 32);
        List<int> limits = [];
        for (int i = 0; i < 6; i++)
        {
            window.OnRefused(_now);
            window.OnRefused(_now);
            window.OnAdmitted(window.Limit);
            window.OnResponse(32, _now);
            limits.Add(window.Limit);
            _now += InFlightWindow.RefusedMerge;
        }

        Assert.Equal([24, 18, 13, 9, 6, 4], limits);
    }

    [Fact]
    public void Timeouts_do_not_shrink_the_window_below_the_given_floor()
    {
        InFlightWindow window = new(4, 16);
        for (int i = 0; i < 4; i++)
        {
            window.OnTimeout(_now, floor: 3);
            _now += InFlightWindow.Freeze;
        }

        Assert.Equal(3, window.Limit);
    }

    [Fact]
    public void Response_after_timeouts_restores_the_initial_window()
    {
        InFlightWindow window = new(4, 16);
        for (int i = 0; i < 3; i++)
        {
            window.OnTimeout(_now, floor: 0);
            _now += InFlightWindow.Freeze;
        }

        Assert.Equal(1, window.Limit);
        window.OnResponse(16, _now);
        Assert.Equal(4, window.Limit);
    }

    [Fact]
    public void Repeated_timeouts_leave_a_window_of_one_request()
    {
        InFlightWindow window = new(4, 16);
        for (int i = 0; i < 10; i++)
        {
            window.OnTimeout(_now, 0);
            _now += InFlightWindow.Freeze;
        }

        Assert.Equal(1, window.Limit);
    }
}
