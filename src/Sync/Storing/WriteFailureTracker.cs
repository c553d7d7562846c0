namespace OpSync.Sync.Storing;

/// <summary>Collects the outcomes of a silo's writes of grain state.</summary>
public sealed class WriteFailureTracker(TimeProvider time)
{
    private readonly IntermittentFailureDetector _detector = new();
    private readonly Lock _lock = new();

    /// <summary>True if writes fail intermittently.</summary>
    public bool IsUnstable()
    {
        lock (_lock) return _detector.IsUnstable(time.GetElapsedTime(0));
    }

    /// <inheritdoc cref="IntermittentFailureDetector.NeedsProbes"/>
    public bool NeedsProbes()
    {
        lock (_lock) return _detector.NeedsProbes(time.GetElapsedTime(0));
    }

    /// <summary>Records a write that succeeded.</summary>
    public void OnSuccess()
    {
        lock (_lock) _detector.OnSuccess();
    }

    /// <summary>Records a write that failed, other than by a conflict.</summary>
    public void OnFailure()
    {
        lock (_lock) _detector.OnFailure(time.GetElapsedTime(0));
    }
}
