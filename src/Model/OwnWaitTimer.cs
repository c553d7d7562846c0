namespace OpSync.Model;

/// <summary>
/// Measures how long a node's step waits for OpSync itself: for its store, for memory or for a thread. The node is not to blame
/// for that time.
/// </summary>
/// <remarks>Thread-safe. The waits of one step do not overlap.</remarks>
public sealed class OwnWaitTimer(TimeProvider time)
{
    private readonly Lock _lock = new();
    private TimeSpan _ended;
    private long? _startedAt;

    /// <summary>Total duration of the waits, including one that has not ended.</summary>
    public TimeSpan Elapsed
    {
        get
        {
            lock (_lock) return _startedAt is { } at ? _ended + time.GetElapsedTime(at) : _ended;
        }
    }

    /// <summary>Begins a wait.</summary>
    public void Start()
    {
        lock (_lock) _startedAt ??= time.GetTimestamp();
    }

    /// <summary>Ends the current wait.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            if (_startedAt is { } at) _ended += time.GetElapsedTime(at);
            _startedAt = null;
        }
    }
}
