using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Peers;

namespace OpSync.Modules.Health.Tracking;

/// <summary>An outage that has ended, and that the health monitor may have missed because it was down too.</summary>
internal sealed record PastOutage(Condition Condition, Severity Level, string Text, DateTimeOffset Began, DateTimeOffset Ended)
{
    /// <summary>A shorter one may be a few late probes, or the interval between two heartbeats.</summary>
    private static readonly TimeSpan LengthMin = TimeSpan.FromSeconds(5);

    /// <summary>The evidence lasts for days, and must not bring back an incident that the history has dropped.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromHours(1);

    /// <summary>Silos whose clocks differ by more declare each other dead.</summary>
    private static readonly TimeSpan ClockSkewMax = TimeSpan.FromSeconds(10);

    /// <summary>Time for a silo to join the cluster, and to detect what remains of an outage.</summary>
    private static readonly TimeSpan DetectionTime = TimeSpan.FromMinutes(1);

    public static PastOutage OfDatabase(DatabaseOutage outage) =>
        new(Conditions.DatabaseUnavailable, Severity.Critical, "The database was not responding.", outage.Began, outage.Ended);

    /// <summary>Returns an outage in which no silo wrote a heartbeat.</summary>
    /// <param name="wasGraceful">True if the last silo stopped gracefully. That is planned work, and no warning.</param>
    public static PastOutage OfAllSilos(DateTimeOffset began, DateTimeOffset ended, bool wasGraceful) => wasGraceful
        ? new(Conditions.SiloLost, Severity.Notice, "All silos were stopped.", began, ended)
        : new(Conditions.SiloLost, Severity.Critical, "All silos were down, or without the database.", began, ended);

    public bool IsReportable(DateTimeOffset now) => Ended - Began >= LengthMin && now - Ended < AgeMax;

    /// <summary>True if an incident is this outage, or with another severity, the part of it that was detected later.</summary>
    public bool Includes(Incident incident)
    {
        if (incident.Code != Condition.Code || incident.Ended < Began - ClockSkewMax) return false;
        if (incident.Level == Level) return incident.Began <= Ended + ClockSkewMax;
        return Level > Severity.Notice && incident.Level > Severity.Notice && incident.Began <= Ended + DetectionTime;
    }

    /// <summary>Returns an incident that <see cref="Includes"/> accepts, with the times that the monitor has missed.</summary>
    public Incident Extend(Incident incident) => incident with
    {
        Began = Began < incident.Began ? Began : incident.Began,
        Ended = incident.Level == Level && incident.Ended < Ended ? Ended : incident.Ended,
    };
}
