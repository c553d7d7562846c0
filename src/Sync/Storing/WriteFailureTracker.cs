namespace OpSync.Sync.Storing;

/// <summary>Collects the outcomes of a silo's writes.</summary>
/// <remarks>Each writer counts separately, or the outage of one beside a working one would look intermittent.</remarks>
public sealed class WriteFailureTracker(TimeProvider time)
{
    /// <summary>The writer that stands for all grains.</summary>
    public const string GrainState = "grain state";

    private readonly Dictionary<string, IntermittentFailureDetector> _writers = [];
    private readonly Lock _lock = new();

    /// <summary>True if any writer fails intermittently.</summary>
    public bool IsUnstable()
    {
        lock (_lock) return _writers.Values.Any(detector => detector.IsUnstable(time.GetElapsedTime(0)));
    }

    /// <summary>True after a failed write of grain state, unless it has become an outage.</summary>
    public bool NeedsProbes()
    {
        lock (_lock) return _writers.GetValueOrDefault(GrainState)?.NeedsProbes(time.GetElapsedTime(0)) == true;
    }

    /// <summary>Records a write that succeeded.</summary>
    public void OnSuccess(string writer)
    {
        lock (_lock) _writers.GetValueOrDefault(writer)?.OnSuccess();
    }

    /// <summary>Records a failed write of a writer that lives as long as the silo.</summary>
    public void OnFailure(string writer)
    {
        lock (_lock)
        {
            _writers.TryAdd(writer, new IntermittentFailureDetector());
            _writers[writer].OnFailure(time.GetElapsedTime(0));
        }
    }
}
