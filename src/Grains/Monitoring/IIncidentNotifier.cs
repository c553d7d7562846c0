using OpSync.Contracts.Monitoring;

namespace OpSync.Grains.Monitoring;

/// <summary>Sends incident notifications and heartbeats to external receivers.</summary>
public interface IIncidentNotifier
{
    /// <summary>
    /// True if any receiver of incidents is configured. Otherwise the other instance of the HA pair must send the alerts.
    /// </summary>
    bool HasReceivers => true;

    /// <summary>
    /// Sends a notification that incidents with the same cause have opened or resolved. Notifications may be duplicated.
    /// </summary>
    /// <param name="incidents">At least one.</param>
    /// <param name="health">Current health status.</param>
    void Notify(IReadOnlyList<Incident> incidents, HealthSummary health);

    /// <summary>Sends a heartbeat to show that the instance is working. Called once a minute.</summary>
    void SendHeartbeat();
}
