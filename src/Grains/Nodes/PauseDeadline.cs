namespace OpSync.Grains.Nodes;

/// <summary>When a pause ends, by a clock that nobody sets. It is written down as a time of day.</summary>
internal sealed class PauseDeadline(SteadyTime clock)
{
    private (DateTimeOffset Until, Instant End)? _known;

    /// <summary>True once the pause is over.</summary>
    public bool HasExpired => _known?.End <= clock.Now;

    /// <summary>How long it still lasts; null for no end.</summary>
    public TimeSpan? Remaining => _known?.End - clock.Now;

    /// <summary>Takes what is written down; null for no end.</summary>
    public void Restore(DateTimeOffset begun, DateTimeOffset? until)
    {
        if (until is not { } end) _known = null;
        else if (_known?.Until != end) _known = (end, clock.RestoreEnd(begun, end));
    }
}
