using System.Text.Json;

namespace OpSync.Sync.Tests.Model;

/// <summary>Pauses and restarts are persisted in wall-clock time and measured with a monotonic clock.</summary>
public sealed class SteadyTimeTests
{
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(10);

    /// <summary>Wall-clock time jumps when the clock is adjusted and after the machine is suspended.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(8)]
    public void Interval_keeps_its_length_when_the_clock_is_adjusted(int hours)
    {
        SetClock clock = new();
        SteadyTime steady = new(clock);
        clock.Wall += TimeSpan.FromHours(hours);
        Assert.Equal(Pause, steady.RestoreEnd(clock.Wall, clock.Wall + Pause) - steady.Now);

        Instant end = steady.RestoreEnd(clock.Wall, clock.Wall + Pause);
        clock.Wall += TimeSpan.FromHours(hours);
        Assert.Equal(Pause, end - steady.Now);
        Assert.Equal(clock.Wall + Pause, steady.TimeOfDay(end));
        Assert.Equal(steady.Now, steady.RestoreStart(clock.Wall));
    }

    [Fact]
    public void Remaining_time_survives_a_restart_and_never_exceeds_the_original_length()
    {
        SetClock clock = new();
        (DateTimeOffset begun, DateTimeOffset until) = (clock.Wall, clock.Wall + Pause);
        clock.Pass(TimeSpan.FromMinutes(4));
        SteadyTime steady = new(clock);
        Assert.Equal(TimeSpan.FromMinutes(6), steady.RestoreEnd(begun, until) - steady.Now);
        Assert.Equal(TimeSpan.FromMinutes(4), steady.Now - steady.RestoreStart(begun));

        clock.Wall -= TimeSpan.FromHours(1);   // the clock was ahead when the interval was persisted
        steady = new SteadyTime(clock);
        Assert.Equal(Pause, steady.RestoreEnd(begun, until) - steady.Now);
        Assert.Equal(steady.Now, steady.RestoreStart(begun));
        Assert.True(steady.RestoreEnd(begun, DateTimeOffset.MaxValue) > steady.Now);
    }

    /// <summary>With no implicit conversion and no mixed operators, the compiler rejects mixing the two.</summary>
    [Fact]
    public void Instant_has_no_operator_with_DateTimeOffset_except_one_explicit_conversion()
    {
        IEnumerable<string> mixed = typeof(Instant).GetMethods()
            .Where(static m => m.IsSpecialName && m.GetParameters().Select(static p => p.ParameterType).Append(m.ReturnType)
                .Contains(typeof(DateTimeOffset)))
            .Select(static m => m.Name);
        Assert.Equal(["op_Explicit"], mixed);
        Assert.False(typeof(SteadyTime).IsAssignableTo(typeof(TimeProvider)));
    }

    [Fact]
    public void Instant_is_serialized_like_a_date()
    {
        DateTimeOffset date = new SetClock().Wall.AddTicks(1_234_500);
        string json = JsonSerializer.Serialize(date);
        Assert.Equal(json, JsonSerializer.Serialize((Instant)date));
        Assert.Equal((Instant)date, JsonSerializer.Deserialize<Instant>(json));
    }

    /// <summary>A machine whose clock can be set.</summary>
    private sealed class SetClock : TimeProvider
    {
        private long _ticks;

        public DateTimeOffset Wall { get; set; } = new(2024, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public void Pass(TimeSpan time)
        {
            _ticks += time.Ticks;
            Wall += time;
        }

        public override DateTimeOffset GetUtcNow() => Wall;

        public override long GetTimestamp() => _ticks;
    }
}
