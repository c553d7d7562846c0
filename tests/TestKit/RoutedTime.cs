namespace OpSync.TestKit;

/// <summary>A real clock that creates each timer on another clock, so that a test decides which timeouts can expire.</summary>
/// <param name="clockFor">Returns the clock for a new timer, given its due time.</param>
public sealed class RoutedTime(Func<TimeSpan, TimeProvider> clockFor) : TimeProvider
{
    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clockFor(dueTime).CreateTimer(callback, state, dueTime, period);
}
