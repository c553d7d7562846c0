namespace OpSync.Sync.Storing;

/// <summary>Collects the outcomes of a silo's writes, on the monotonic clock.</summary>
/// <remarks>Each writer counts separately, or the outage of one beside a working one would look intermittent.</remarks>
public sealed class WriteFailureTracker
{
    /// <summary>The writer that stands for all grains.</summary>
    public const string GrainState = "grain state";

    private readonly Dictionary<string, IntermittentFailureDetector> _writers = [];
    private readonly Lock _lock = new();

    /// <summary>True if any writer fails intermittently.</summary>
    public bool IsUnstable(TimeSpan clock)
    {
        lock (_lock) return _writers.Values.Any(detector => detector.IsUnstable(clock));
    }

    /// <summary>True after a failed write of grain state, unless it has become an outage.</summary>
    public bool NeedsProbes(TimeSpan clock)
    {
        lock (_lock) return _writers.GetValueOrDefault(GrainState)?.NeedsProbes(clock) == true;
    }

    /// <summary>Returns the interruptions that still count.</summary>
    public (string Writer, TimeSpan At)[] GetInterruptions(TimeSpan clock)
    {
        lock (_lock) return [.. _writers.SelectMany(w => w.Value.GetInterruptions(clock), static (w, at) => (w.Key, at))];
    }

    /// <summary>Restores a writer's interruptions after a restart, unless this silo has counted as many itself.</summary>
    public void Resume(string writer, TimeSpan[] interruptions, TimeSpan clock)
    {
        lock (_lock)
        {
            if (_writers.GetValueOrDefault(writer)?.GetInterruptions(clock).Count() >= interruptions.Length) return;
            _writers[writer] = IntermittentFailureDetector.Resume(interruptions, clock);
        }
    }

    /// <summary>Records a write that succeeded.</summary>
    public void OnSuccess(string writer)
    {
        lock (_lock) _writers.GetValueOrDefault(writer)?.OnSuccess();
    }

    /// <summary>Records a failed write of a writer that lives as long as the silo.</summary>
    public void OnFailure(string writer, TimeSpan clock)
    {
        lock (_lock)
        {
            _writers.TryAdd(writer, new IntermittentFailureDetector());
            _writers[writer].OnFailure(clock);
        }
    }
}
