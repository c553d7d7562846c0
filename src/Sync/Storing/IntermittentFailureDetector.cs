namespace OpSync.Sync.Storing;

/// <summary>Detects an operation that fails repeatedly between successes, which is too brief for an outage's incident.</summary>
internal sealed class IntermittentFailureDetector
{
    /// <summary>A database failover causes one interruption, and its failback another.</summary>
    private const int InterruptionsMin = 3;

    /// <summary>Concurrent calls can fail and succeed in any order at the start and the end of one outage.</summary>
    private static readonly TimeSpan SpacingMin = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Window = TimeSpan.FromMinutes(10);

    /// <summary>Time after an interruption in which further attempts should test the operation.</summary>
    private static readonly TimeSpan ProbeTime = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan OutageMin = TimeSpan.FromSeconds(30);

    private readonly List<TimeSpan> _interruptions = [];
    private TimeSpan? _failingSince;
    private TimeSpan? _failedAt;

    /// <summary>True after several interruptions. It lasts as long as the longest regular gap that counts.</summary>
    public bool IsUnstable(TimeSpan clock) => _interruptions.Count >= InterruptionsMin && clock - _interruptions[^1] < Window / 2;

    /// <summary>True after a failure, unless it has become an outage.</summary>
    public bool NeedsProbes(TimeSpan clock) =>
        _failingSince is { } since ? clock - since < OutageMin : clock - _failedAt < ProbeTime;

    /// <summary>Returns the start times of the interruptions that still count, oldest first.</summary>
    public IEnumerable<TimeSpan> GetInterruptions(TimeSpan clock) =>
        _interruptions.Where(at => IsUnstable(clock) || clock - at < Window).TakeLast(InterruptionsMin);

    /// <summary>Continues a count from before a restart, and requests probes, which show whether the fault remains.</summary>
    public static IntermittentFailureDetector Resume(IEnumerable<TimeSpan> interruptions, TimeSpan clock)
    {
        IntermittentFailureDetector detector = new() { _failedAt = clock };
        detector._interruptions.AddRange(interruptions.Order());
        return detector;
    }

    public void OnSuccess() => _failingSince = null;

    /// <param name="clock">Monotonic time.</param>
    public void OnFailure(TimeSpan clock)
    {
        bool continues = _failingSince is not null || (_interruptions is [.., var last] && clock - last < SpacingMin);
        _failingSince ??= clock;
        _failedAt = clock;
        if (continues) return;

        _interruptions.RemoveAll(at => clock - at >= Window);
        _interruptions.Add(clock);
    }
}
