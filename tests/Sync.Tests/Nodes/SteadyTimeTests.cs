using System.Text.Json;

namespace OpSync.Sync.Tests.Nodes;

/// <summary>Pauses and restarts are written down by the time of day, and measured by a clock that only goes forward.</summary>
public sealed class SteadyTimeTests
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMinutes(10);

    /// <summary>The time of day jumps when somebody sets it, and after a sleep of the machine.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(8)]
    public void A_span_lasts_as_long_as_it_was_meant_to_when_the_clock_was_set(int hours)
    {
        SetClock clock = new();
        SteadyTime steady = new(clock);
        clock.Wall += TimeSpan.FromHours(hours);
        Assert.Equal(s_pause, steady.RestoreEnd(clock.Wall, clock.Wall + s_pause) - steady.Now);

        Instant end = steady.RestoreEnd(clock.Wall, clock.Wall + s_pause);
        clock.Wall += TimeSpan.FromHours(hours);
        Assert.Equal(s_pause, end - steady.Now);
        Assert.Equal(clock.Wall + s_pause, steady.TimeOfDay(end));
        Assert.Equal(steady.Now, steady.RestoreStart(clock.Wall));
    }

    [Fact]
    public void What_is_left_of_a_span_is_known_after_a_restart_and_never_longer_than_it_was()
    {
        SetClock clock = new();
        (DateTimeOffset begun, DateTimeOffset until) = (clock.Wall, clock.Wall + s_pause);
        clock.Pass(TimeSpan.FromMinutes(4));
        SteadyTime steady = new(clock);
        Assert.Equal(TimeSpan.FromMinutes(6), steady.RestoreEnd(begun, until) - steady.Now);
        Assert.Equal(TimeSpan.FromMinutes(4), steady.Now - steady.RestoreStart(begun));

        clock.Wall -= TimeSpan.FromHours(1);   // it was ahead when the span was written down
        steady = new SteadyTime(clock);
        Assert.Equal(s_pause, steady.RestoreEnd(begun, until) - steady.Now);
        Assert.Equal(steady.Now, steady.RestoreStart(begun));
        Assert.True(steady.RestoreEnd(begun, DateTimeOffset.MaxValue) > steady.Now);
    }

    /// <summary>Without a conversion that nobody asks for, and without an operator for both, the compiler refuses.</summary>
    [Fact]
    public void Neither_clock_can_be_passed_for_the_other_or_compared_with_it()
    {
        IEnumerable<string> mixed = typeof(Instant).GetMethods()
            .Where(static m => m.IsSpecialName && m.GetParameters().Select(static p => p.ParameterType).Append(m.ReturnType)
                .Contains(typeof(DateTimeOffset)))
            .Select(static m => m.Name);
        Assert.Equal(["op_Explicit"], mixed);
        Assert.False(typeof(SteadyTime).IsAssignableTo(typeof(TimeProvider)));
    }

    [Fact]
    public void An_instant_is_written_as_a_date_is()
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
