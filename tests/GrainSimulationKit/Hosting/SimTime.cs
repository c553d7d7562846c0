namespace OpSync.GrainSimulationKit.Hosting;

/// <summary>The clocks of a simulated machine. Timers run on the virtual-time scheduler.</summary>
internal sealed class SimTime(EventScheduler scheduler) : TimeProvider
{
    private const int ReadsPerInstantMax = 2_000_000;

    private TimeSpan _readAt;
    private int _reads;

    /// <summary>Time for which the process was suspended. Both clocks have advanced, but no timer has fired.</summary>
    public TimeSpan Slept { get; set; }

    /// <summary>Adjustment of the wall clock, forward or back.</summary>
    public TimeSpan Set { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp()
    {
        // A loop that waits for time to pass without a timer would otherwise hang the test.
        _reads = scheduler.Now == _readAt ? _reads + 1 : 0;
        _readAt = scheduler.Now;
        if (_reads > ReadsPerInstantMax) throw new SimulationException("A loop spins while no time passes.");
        return (scheduler.Now + Slept).Ticks;
    }

    public override DateTimeOffset GetUtcNow() => scheduler.Wall + Slept + Set;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        OneShot timer = new(scheduler, () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>A one-shot timer, which is enough for delays and deadlines. Periodic work in grains uses grain timers.</summary>
    private sealed class OneShot(EventScheduler scheduler, Action fire) : ITimer
    {
        private Action? _fire = fire;   // null once disposed, so that the pending event keeps nothing in memory
        private int _version;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            if (period > TimeSpan.Zero) throw new NotSupportedException("This timer does not repeat.");
            int version = ++_version;
            if (dueTime == Timeout.InfiniteTimeSpan) return true;
            scheduler.After(dueTime, () =>
            {
                if (version == _version) _fire?.Invoke();
            });
            return true;
        }

        public void Dispose() => _fire = null;

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
