using OpSync.Contracts.Monitoring;

namespace OpSync.Grains.Monitoring;

/// <summary>Tells others of incidents, and that somebody looks for them.</summary>
public interface IIncidentNotifier
{
    /// <summary>True if anybody hears of incidents. Else the second service for the fleet has to tell of them.</summary>
    bool HasReceivers => true;

    /// <summary>Incidents began, or ended, that have one cause. They may be told twice.</summary>
    /// <param name="incidents">One at least.</param>
    /// <param name="health">How all stands now.</param>
    void Notify(IReadOnlyList<Incident> incidents, HealthSummary health);

    /// <summary>The service does its work. Told once a minute.</summary>
    void SendHeartbeat();
}
