namespace OpSync.SimulationKit;

/// <summary>Single-threaded virtual-time scheduler. Events run in time order, then in the order they were scheduled.</summary>
/// <remarks>Events scheduled by the process under test are dropped when it is killed; external events still run.</remarks>
/// <param name="start">The initial time; null for 1 second.</param>
public sealed class EventScheduler(TimeSpan? start = null)
{
    private const int Always = -1;
    private readonly PriorityQueue<(int Life, Action Act), (TimeSpan At, long Order)> _queue = new();
    private long _order;
    private int _life;

    /// <summary>Monotonic time.</summary>
    public TimeSpan Now { get; private set; } = start ?? TimeSpan.FromSeconds(1);

    /// <summary>Wall-clock time, at a fixed offset from <see cref="Now"/>.</summary>
    public DateTimeOffset Wall => DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000) + Now;

    /// <summary>The same time as an instant for measuring intervals.</summary>
    public Instant Steady => (Instant)Wall;

    /// <summary>Number of events run so far.</summary>
    public long Steps { get; private set; }

    /// <summary>Schedules an event that is dropped if the process is killed first.</summary>
    public void After(TimeSpan delay, Action act) => _queue.Enqueue((_life, act), (Later(delay), _order++));

    /// <summary>Schedules an event that survives restarts.</summary>
    public void AfterAnyway(TimeSpan delay, Action act) => _queue.Enqueue((Always, act), (Later(delay), _order++));

    /// <summary>Kills the process, dropping its scheduled events.</summary>
    public void EndLife() => _life++;

    /// <summary>Runs the next event.</summary>
    /// <param name="limit">Latest time at which an event may run.</param>
    /// <returns>False if no event is left before the limit.</returns>
    public bool TryStep(TimeSpan limit)
    {
        while (_queue.TryPeek(out (int Life, Action Act) next, out (TimeSpan At, long) at))
        {
            if (at.At > limit) return false;
            _queue.Dequeue();
            if (next.Life != Always && next.Life != _life) continue;
            if (at.At > Now) Now = at.At;
            Steps++;
            next.Act();
            return true;
        }

        return false;
    }

    private TimeSpan Later(TimeSpan delay) => delay <= TimeSpan.Zero ? Now : Now + delay;
}
