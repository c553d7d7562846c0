using OpSync.Contracts.Peers;

namespace OpSync.Silo.Cluster;

/// <summary>The latest database outages that one silo has observed.</summary>
/// <remarks>
/// The health monitor can neither persist an incident nor activate during such an outage. If its silo dies meanwhile, only the
/// other silos' logs have the outage.
/// </remarks>
internal sealed record DatabaseOutageLog
{
    private const int OutagesMax = 8;

    /// <summary>The outages that have ended, the oldest first.</summary>
    public DatabaseOutage[] Ended { get; private init; } = [];

    private DateTimeOffset? DownSince { get; init; }

    /// <summary>Returns the log after a round of probes.</summary>
    public DatabaseOutageLog After(bool isDatabaseDown, DateTimeOffset now)
    {
        if (DownSince is not { } began) return isDatabaseDown ? this with { DownSince = now } : this;
        return isDatabaseDown ? this
            : new DatabaseOutageLog { Ended = [.. Ended.TakeLast(OutagesMax - 1), new DatabaseOutage(began, now)] };
    }
}
