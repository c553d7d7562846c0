namespace OpSync.Model;

/// <summary>A clock that only goes forward, at its own pace: the time of day at the start, and what has passed since.</summary>
/// <remarks>The time of day is for people, for rules of a chain, and for what outlives the process. It may be set back by an
/// hour, or forward by months. So pauses and ages are measured by this clock, or by timestamps. What was written down is
/// translated: how far the time of day was set since the start is the difference of the two clocks.</remarks>
public sealed class SteadyTime(TimeProvider time)
{
    /// <summary>Longer than anything lasts, and far from the end of all dates.</summary>
    private static readonly TimeSpan LengthMax = TimeSpan.FromDays(36_500);

    private readonly SteadyTimeProvider _steady = new(time);

    /// <summary>The time of this clock.</summary>
    public Instant Now => (Instant)_steady.GetUtcNow();

    /// <summary>How far the time of day was set since the start. In whole seconds: people see the sum, which must not
    /// waver.</summary>
    public TimeSpan ClockAdjustment => TimeSpan.FromSeconds(Math.Round((time.GetUtcNow() - _steady.GetUtcNow()).TotalSeconds));

    /// <summary>The time of day of an instant, as the machine's clock is set now.</summary>
    public DateTimeOffset TimeOfDay(Instant at) => at.TimeOfDay(ClockAdjustment);

    /// <summary>When something began that was written down. A time that has yet to come was written by a clock that was ahead,
    /// and counts as now.</summary>
    public Instant RestoreStart(DateTimeOffset timeOfDay)
    {
        TimeSpan age = time.GetUtcNow() - timeOfDay;
        return age > TimeSpan.Zero ? Now - age : Now;
    }

    /// <summary>When something ends that was written down with its begin. It never lasts longer than it was meant to, however the
    /// machine's clock was set while this process was not there.</summary>
    public Instant RestoreEnd(DateTimeOffset start, DateTimeOffset until)
    {
        TimeSpan left = until - time.GetUtcNow(), length = until - start;
        return Now + Shorter(Shorter(left, length), LengthMax);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
