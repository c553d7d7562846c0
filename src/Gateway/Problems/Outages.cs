namespace OpSync.Gateway.Problems;

/// <summary>
/// Tracks which cluster component is unavailable and since when, so that requests fail fast instead of timing out.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class Outages(TimeProvider time)
{
    private volatile Outage? _current;
    private long _completedReads;

    public Outage? Current => _current;

    /// <summary>Number of payload reads for callers that have succeeded.</summary>
    public long CompletedReads => Interlocked.Read(ref _completedReads);

    /// <summary>Gateway addresses of the silos that cannot reach the database while another silo can.</summary>
    public IReadOnlyList<string> SilosWithoutDatabase { get; set; } = [];

    /// <summary>Throws while no silo responds, so that a response does not consist only of last known values.</summary>
    public void ThrowIfNoSiloResponds()
    {
        if (_current is { What: UnavailableComponent.Silos, IsConfirmed: true } outage)
            throw new OutageException(outage.Text);
    }

    /// <summary>Returns the explanation for a caller whose request has failed temporarily; null if no outage is known.</summary>
    public string? Explain(Exception failure) => _current?.Text ?? (failure as OutageException)?.Message;

    public void OnReadCompleted() => Interlocked.Increment(ref _completedReads);

    /// <summary>Records a probe result. The same result twice in a row confirms the outage and keeps its start time.</summary>
    public void Record(UnavailableComponent missing)
    {
        if (missing == UnavailableComponent.Nothing) _current = null;
        else if (_current is { } known && known.What == missing) _current = known with { IsConfirmed = true };
        else _current = new Outage(missing, time.GetUtcNow());
    }
}

internal enum UnavailableComponent
{
    Nothing,

    /// <summary>Silos respond but cannot read blocks.</summary>
    Database,

    Silos,
}

/// <param name="Since">When the outage was first detected.</param>
/// <param name="IsConfirmed">False after a single failed probe, which may be due to load. Calls are still attempted.</param>
internal sealed record Outage(UnavailableComponent What, DateTimeOffset Since, bool IsConfirmed = false)
{
    /// <summary>A description that is safe to show to any caller.</summary>
    public string Text => FormattableString.Invariant(
        $"{Subject} since {Since.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z. OpSync resumes automatically once {Remedy}.");

    /// <summary>A single silo that has just died or frozen fails one probe in the same way as either kind of outage.</summary>
    private string Subject => this switch
    {
        { IsConfirmed: false } => "A silo or the database has not responded",
        { What: UnavailableComponent.Silos } => "No silo has responded",
        _ => "The database has not responded",
    };

    private string Remedy => this switch
    {
        { IsConfirmed: false } => "both are reachable",
        { What: UnavailableComponent.Silos } => "a silo is reachable",
        _ => "the database is reachable",
    };
}

/// <summary>A call has failed because of a known outage. The message is safe to show to any caller.</summary>
internal sealed class OutageException(string text) : IOException(text);
