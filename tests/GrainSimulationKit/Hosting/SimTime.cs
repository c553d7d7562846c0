namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>The clocks of a simulated machine. Their timers are entries of the agenda.</summary>
public sealed class SimTime(EventScheduler agenda) : TimeProvider
{
    /// <summary>How long the process was frozen. Both clocks have gone on, and no timer has noticed.</summary>
    public TimeSpan Slept { get; set; }

    /// <summary>How far somebody has set the time of day, forward or back.</summary>
    public TimeSpan Set { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => (agenda.Now + Slept).Ticks;

    public override DateTimeOffset GetUtcNow() => agenda.Wall + Slept + Set;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        OneShot timer = new(agenda, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Delays and deadlines need no more. What repeats in a grain is a timer of its activation.</summary>
    private sealed class OneShot(EventScheduler agenda, Action fire) : ITimer
    {
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (period > TimeSpan.Zero) throw new NotSupportedException("This timer does not repeat.");
            int version = ++_version;
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            agenda.After(dueTime, () =>
            {
                if (version == _version) fire();
            });
            return true;
        }

        public void Dispose() => _version++;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
