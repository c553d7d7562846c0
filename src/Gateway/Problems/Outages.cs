namespace OpSync.Gateway.Problems;

/// <summary>What of the cluster does not answer now, and since when. Callers are told so at once, instead of after their time is
/// over.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class Outages(TimeProvider time)
{
    private volatile Outage? _current;

    public Outage? Current => _current;

    /// <summary>Notes what a look found. The same twice in a row is certain, and keeps its beginning.</summary>
    public void Record(UnavailableComponent missing) => _current =
        missing == UnavailableComponent.Nothing ? null
        : _current is { } known && known.What == missing ? known with { IsConfirmed = true }
        : new Outage(missing, time.GetUtcNow());
}

internal enum UnavailableComponent
{
    Nothing,

    /// <summary>Silos answer, but cannot read blocks.</summary>
    Database,

    Silos,
}

/// <param name="Since">When it was first found so.</param>
/// <param name="IsConfirmed">False after a single look, which may only have met a busy machine: calls are still tried.</param>
internal sealed record Outage(UnavailableComponent What, DateTimeOffset Since, bool IsConfirmed = false)
{
    /// <summary>The same for people, who may be anybody.</summary>
    public string Text => FormattableString.Invariant(
        $"{(What == UnavailableComponent.Silos ? "No silo answers" : "The database does not answer")} since {Since.UtcDateTime:yyyy-MM-dd HH:mm:ss}Z. This goes on by itself when it does.");
}

/// <summary>A call that was not made, since it could not be answered now.</summary>
internal sealed class OutageException(Outage outage) : IOException(outage.Text);
