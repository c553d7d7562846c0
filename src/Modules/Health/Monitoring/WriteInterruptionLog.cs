using OpSync.Sync.Storing;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Carries the count of intermittent write failures through a restart.</summary>
/// <remarks>The count moves with the health monitor, because all silos write to the same database.</remarks>
internal sealed class WriteInterruptionLog
{
    private readonly HealthMonitorDocument _document;
    private readonly WriteFailureTracker _tracker;
    private readonly TimeProvider _time;
    private (string Writer, TimeSpan At)[] _recorded = [];

    /// <summary>Restores the stored interruptions into the tracker.</summary>
    public WriteInterruptionLog(HealthMonitorDocument document, WriteFailureTracker tracker, TimeProvider time)
    {
        _document = document;
        _tracker = tracker;
        _time = time;
        TimeSpan clock = time.GetElapsedTime(0);
        DateTimeOffset now = time.GetUtcNow();
        foreach (IGrouping<string, WriteInterruption> writer in document.WriteInterruptions.GroupBy(static i => i.Writer))
        {
            // A time in the future was recorded by a clock that was ahead.
            tracker.Resume(writer.Key, [.. writer.Select(i => i.At < now ? clock - (now - i.At) : clock)], clock);
        }
    }

    /// <summary>Copies the tracker's interruptions into the document, and returns whether they have changed.</summary>
    public bool Record()
    {
        TimeSpan clock = _time.GetElapsedTime(0);
        (string Writer, TimeSpan At)[] current = _tracker.GetInterruptions(clock);
        if (current.SequenceEqual(_recorded) && current.Length == _document.WriteInterruptions.Length) return false;

        _recorded = current;
        DateTimeOffset now = _time.GetUtcNow();
        _document.WriteInterruptions = [.. current.Select(i => new WriteInterruption(i.Writer, now - (clock - i.At)))];
        _document.MarkChanged();
        return true;
    }
}

/// <summary>The start of a series of failed writes.</summary>
internal sealed record WriteInterruption(string Writer, DateTimeOffset At);
