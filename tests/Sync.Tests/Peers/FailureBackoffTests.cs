using OpSync.Sync.Peers;

namespace OpSync.Sync.Tests.Peers;

/// <summary>Which heights of a failing data source are backed off, and for how long.</summary>
public sealed class FailureBackoffTests
{
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(500);

    private readonly FailureBackoff<string> _backoff = new();
    private TimeSpan _now;

    [Fact]
    public void Source_that_fails_every_block_gets_few_requests_and_recovers_within_10_seconds()
    {
        Assert.InRange(Drive(seconds: 90, 9_000, 10_000, static _ => false), 32, 60);
        Assert.Equal("error", _backoff.Summarize(_now)?.Error);

        Drive(seconds: 10.5, 9_000, 10_000, static _ => true);

        Assert.Null(_backoff.Summarize(_now));
        Assert.False(_backoff.IsBackedOff(9_000, _now));
    }

    [Fact]
    public void Heights_outside_the_failing_ones_are_not_backed_off()
    {
        Drive(seconds: 30, 5_000, 5_100, static _ => false);

        Assert.True(_backoff.IsBackedOff(5_050, _now));
        Assert.All((ulong[])[100, 5_101, 1_000_000], height => Assert.Null(_backoff.Admit(height, _now)));
    }

    [Fact]
    public void Single_failure_at_the_tip_is_retried_immediately_while_old_blocks_are_backed_off()
    {
        Drive(seconds: 30, 5_000, 5_100, static _ => false);

        _backoff.OnFailure(9_000, "tip", mayBeOverload: false, _now);

        Assert.False(_backoff.IsBackedOff(9_000, _now));
        Assert.False(_backoff.IsBackedOff(7_000, _now));
    }

    /// <summary>A caller's range is above the tip, and the provider returns an error for blocks that do not exist yet.</summary>
    [Fact]
    public void Gap_of_the_fleet_has_its_own_probe_while_a_caller_takes_all_others()
    {
        Drive(seconds: 30, 5_000, 5_100, static _ => false);
        _backoff.Admit(5_100, _now);
        Assert.NotNull(_backoff.Admit(4_990, _now));

        Assert.Null(_backoff.Admit(4_990, _now, isForFleet: true));
        Assert.NotNull(_backoff.Admit(4_991, _now, isForFleet: true));

        _backoff.OnResponse(4_990, _now);
        Assert.Null(_backoff.Admit(4_991, _now, isForFleet: true));
    }

    [Fact]
    public void One_failing_block_is_backed_off_without_its_neighbors()
    {
        Drive(seconds: 30, 90, 110, static height => height != 100);

        Assert.Equal(new BlockRange(100, 100), _backoff.Summarize(_now)?.Heights);
        Assert.Equal([false, true, false], ((ulong[])[99, 100, 101]).Select(height => _backoff.IsBackedOff(height, _now)));
    }

    [Fact]
    public void Failures_at_scattered_heights_are_backed_off_together()
    {
        Random random = new(1);
        int sent = 0;
        for (int i = 0; i < 6_000; i++, _now += TimeSpan.FromMilliseconds(10))
        {
            if (Request((ulong)random.Next(100_000_000), static _ => false)) sent++;
        }

        Assert.InRange(sent, 32, 300);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Source_that_fails_every_third_request_at_random_is_never_backed_off(bool mayBeOverload)
    {
        Random random = new(2);
        for (ulong height = 20_000; height > 0; height--, _now += TimeSpan.FromMilliseconds(20))
        {
            Assert.Null(_backoff.Admit(height, _now));
            if (random.Next(3) == 0) _backoff.OnFailure(height, "error", mayBeOverload, _now);
            else _backoff.OnResponse(height, _now);
        }
    }

    [Fact]
    public void Rate_limit_is_backed_off_only_after_10_seconds_without_a_response()
    {
        for (ulong height = 1; height <= 128; height++) _backoff.OnFailure(height, "429", mayBeOverload: true, _now);
        _backoff.OnFailure(1, "429", mayBeOverload: true, TimeSpan.FromSeconds(9));
        Assert.False(_backoff.IsBackedOff(1, TimeSpan.FromSeconds(9)));

        _backoff.OnFailure(1, "429", mayBeOverload: true, TimeSpan.FromSeconds(10));
        Assert.True(_backoff.IsBackedOff(1, TimeSpan.FromSeconds(10)));
    }

    [Fact]
    public void Failure_is_forgotten_a_minute_after_the_last_request()
    {
        Drive(seconds: 30, 1, 100, static _ => false);

        Assert.Null(_backoff.Summarize(_now + TimeSpan.FromMinutes(1)));
    }

    /// <summary>Requests all heights downward twice a second, as a range would.</summary>
    /// <returns>The number of requests that were sent.</returns>
    private int Drive(double seconds, ulong first, ulong last, Func<ulong, bool> serves)
    {
        int sent = 0;
        for (TimeSpan end = _now + TimeSpan.FromSeconds(seconds); _now < end; _now += Step)
        {
            for (ulong height = last; height >= first; height--)
            {
                if (Request(height, serves)) sent++;
            }
        }

        return sent;
    }

    private bool Request(ulong height, Func<ulong, bool> serves)
    {
        if (_backoff.Admit(height, _now) is not null) return false;
        if (serves(height)) _backoff.OnResponse(height, _now);
        else _backoff.OnFailure(height, "error", mayBeOverload: false, _now);
        return true;
    }
}
