namespace OpSync.Modules.Fleet.Nodes;

/// <summary>Tracks the end of a pause on a monotonic clock. The end is persisted as wall-clock time.</summary>
internal sealed class PauseDeadline(SteadyTime clock)
{
    private (DateTimeOffset Until, Instant End)? _known;

    /// <summary>True once the pause has expired.</summary>
    public bool HasExpired => _known?.End <= clock.Now;

    /// <summary>Remaining duration; null for indefinite.</summary>
    public TimeSpan? Remaining => _known?.End - clock.Now;

    /// <summary>Loads the persisted start and end times; the end is null for an indefinite pause.</summary>
    public void Restore(DateTimeOffset begun, DateTimeOffset? until)
    {
        if (until is not { } end) _known = null;
        else if (_known?.Until != end) _known = (end, clock.RestoreEnd(begun, end));
    }
}
