using System.Diagnostics;

namespace OpSync.Grains.Ranges;

/// <summary>
/// Records a range's lifetime within one activation as a span. The span has its own trace, linked to the request that started the
/// range.
/// </summary>
/// <remarks>Has no cost unless a listener is attached to <see cref="SourceName"/>.</remarks>
internal sealed class RangeTrace
{
    /// <summary>Name of the activity source.</summary>
    public const string SourceName = "OpSync.Grains";

    /// <summary>Maximum number of events per span; further events are dropped.</summary>
    private const int EventsMax = 64;

    private static readonly ActivitySource Source = new(SourceName);

    private Activity? _activity;
    private bool _anyDurable;
    private int _events;

    /// <summary>Starts the span when the range starts or resumes in a new activation.</summary>
    public void Begin(ulong chainId, string rangeId, ulong first, ulong last, int generation)
    {
        Activity? request = Activity.Current;
        Activity.Current = null;
        _activity = Source.StartActivity(
            "range", ActivityKind.Internal, parentContext: default,
            links: request is null ? [] : [new ActivityLink(request.Context)])
            ?.SetTag("opsync.chain", (long)chainId).SetTag("opsync.range", rangeId)
            .SetTag("opsync.first", (long)first).SetTag("opsync.last", (long)last)
            .SetTag("opsync.generation", generation);
        Activity.Current = request;   // the span outlives this turn, and must not become the parent of others
    }

    /// <summary>Blocks became durable. Only the first time is recorded.</summary>
    public void Durable()
    {
        if (_anyDurable) return;
        _anyDurable = true;
        AddEvent("first block durable");
    }

    /// <summary>Adds an event to the span.</summary>
    public void AddEvent(string name)
    {
        if (_activity is not null && _events++ < EventsMax) _activity.AddEvent(new ActivityEvent(name));
    }

    /// <summary>Ends the span when the range or its activation ends.</summary>
    public void End(string outcome, ulong? stored)
    {
        _activity?.SetTag("opsync.end", outcome).SetTag("opsync.stored", stored is { } count ? (long)count : null);
        _activity?.Dispose();
        _activity = null;
    }
}
