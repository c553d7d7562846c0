namespace OpSync.SimulationKit;

/// <summary>Single-threaded virtual-time scheduler. Events run in time order, then in the order they were scheduled.</summary>
/// <remarks>Events scheduled by the process under test are dropped when it is killed; external events still run.</remarks>
internal sealed class EventScheduler
{
    private readonly Timeline _timeline;
    private Life _life = new();

    /// <param name="start">The initial time; null for 1 second.</param>
    public EventScheduler(TimeSpan? start = null) => _timeline = new Timeline { Now = start ?? TimeSpan.FromSeconds(1) };

    private EventScheduler(Timeline timeline) => _timeline = timeline;

    /// <summary>Monotonic time.</summary>
    public TimeSpan Now => _timeline.Now;

    /// <summary>Wall-clock time, at a fixed offset from <see cref="Now"/>.</summary>
    public DateTimeOffset Wall => DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000) + Now;

    /// <summary>The same time as an instant for measuring intervals.</summary>
    public Instant Steady => (Instant)Wall;

    /// <summary>Number of events run so far.</summary>
    public long Steps => _timeline.Steps;

    /// <summary>Returns a scheduler with the same clock and events, for a process that is killed independently.</summary>
    public EventScheduler AddProcess() => new(_timeline);

    /// <summary>Schedules an event that is dropped if the process is killed first.</summary>
    public void After(TimeSpan delay, Action act) => Enqueue(delay, _life, act);

    /// <summary>Schedules an event that survives restarts.</summary>
    public void AfterAnyway(TimeSpan delay, Action act) => Enqueue(delay, life: null, act);

    /// <summary>Kills the process, dropping its scheduled events.</summary>
    public void EndLife()
    {
        _life.HasEnded = true;
        _life = new Life();
    }

    /// <summary>Runs the next event.</summary>
    /// <param name="limit">Latest time at which an event may run.</param>
    /// <returns>False if no event is left before the limit.</returns>
    public bool TryStep(TimeSpan limit)
    {
        while (_timeline.TryTake(limit, out Event next, out TimeSpan at))
        {
            if (next.Life is { HasEnded: true }) continue;

            _timeline.Now = at;
            _timeline.Steps++;
            next.Act();
            return true;
        }

        return false;
    }

    private void Enqueue(TimeSpan delay, Life? life, Action act) => _timeline.Add(delay, new Event(life, act));

    private readonly record struct Event(Life? Life, Action Act);

    private readonly record struct Due(TimeSpan At, long Order) : IComparable<Due>
    {
        public int CompareTo(Due other) => At == other.At ? Order.CompareTo(other.Order) : At.CompareTo(other.At);
    }

    private sealed class Life
    {
        public bool HasEnded { get; set; }
    }

    private sealed class Timeline
    {
        private readonly PriorityQueue<Event, Due> _delayed = new();

        /// <summary>Most events have no delay, and need no sorting.</summary>
        private readonly Queue<Event> _immediate = new();

        private long _scheduled;

        public TimeSpan Now { get; set; }

        public long Steps { get; set; }

        public void Add(TimeSpan delay, Event added)
        {
            if (delay <= TimeSpan.Zero) _immediate.Enqueue(added);
            else _delayed.Enqueue(added, new Due(Now + delay, _scheduled++));
        }

        public bool TryTake(TimeSpan limit, out Event next, out TimeSpan at)
        {
            // A delayed event that is due now was scheduled before all immediate ones.
            bool isDelayed = _delayed.TryPeek(out next, out Due due) && (_immediate.Count == 0 || due.At <= Now);
            at = isDelayed ? due.At : Now;
            if (at > limit) return false;
            if (!isDelayed) return _immediate.TryDequeue(out next);

            _delayed.Dequeue();
            return true;
        }
    }
}
