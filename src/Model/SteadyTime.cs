namespace OpSync.Model;

/// <summary>A monotonic clock: the wall-clock time at startup plus the time elapsed since.</summary>
/// <remarks>
/// Wall-clock time is used for display, chain rules and persisted data. It may be set back by an hour or forward by months, so
/// delays and ages are measured with this clock or with timestamps. Persisted times are converted: the difference between the two
/// clocks is the total wall-clock adjustment since startup.
/// </remarks>
public sealed class SteadyTime(TimeProvider time)
{
    /// <summary>Longer than any real duration, and short enough not to overflow a date.</summary>
    private static readonly TimeSpan LengthMax = TimeSpan.FromDays(36_500);

    private readonly SteadyTimeProvider _steady = new(time);

    /// <summary>The current monotonic time.</summary>
    public Instant Now => (Instant)_steady.GetUtcNow();

    /// <summary>
    /// Total adjustment of the wall clock since startup. Rounded to seconds so that displayed times do not jitter.
    /// </summary>
    public TimeSpan ClockAdjustment => TimeSpan.FromSeconds(Math.Round((time.GetUtcNow() - _steady.GetUtcNow()).TotalSeconds));

    /// <summary>Converts an instant to wall-clock time, using the current setting of the system clock.</summary>
    public DateTimeOffset TimeOfDay(Instant at) => at.TimeOfDay(ClockAdjustment);

    /// <summary>
    /// Converts a persisted start time to an instant. A time in the future was written by a clock that was ahead, and is treated
    /// as the current time.
    /// </summary>
    public Instant RestoreStart(DateTimeOffset timeOfDay)
    {
        TimeSpan age = time.GetUtcNow() - timeOfDay;
        return age > TimeSpan.Zero ? Now - age : Now;
    }

    /// <summary>
    /// Converts a persisted end time to an instant. The remaining time never exceeds the original duration, even if the system
    /// clock was adjusted while the process was not running.
    /// </summary>
    public Instant RestoreEnd(DateTimeOffset start, DateTimeOffset until)
    {
        TimeSpan left = until - time.GetUtcNow();
        TimeSpan length = until - start;
        return Now + Shorter(Shorter(left, length), LengthMax);
    }

    private static TimeSpan Shorter(TimeSpan one, TimeSpan other) => one < other ? one : other;
}
