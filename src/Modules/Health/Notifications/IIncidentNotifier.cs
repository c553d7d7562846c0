using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Notifications;

/// <summary>Sends incident notifications and heartbeats to external receivers.</summary>
internal interface IIncidentNotifier
{
    /// <summary>
    /// True if any receiver of incidents is configured. Otherwise the other instance of the HA pair must send the alerts.
    /// </summary>
    bool HasReceivers => true;

    /// <summary>
    /// Sets the state that all receivers must converge to. Called after each evaluation. Notifications may be duplicated.
    /// </summary>
    /// <param name="incidents">The open incidents, and the resolved ones that may not have been delivered yet.</param>
    /// <param name="health">Current health status.</param>
    /// <param name="accepted">
    /// The resolutions that each receiver does not need. The call updates it; the caller persists it.
    /// </param>
    /// <returns>Ids of the incidents that at least one receiver has not accepted yet.</returns>
    IReadOnlySet<long> Publish(
        IReadOnlyList<Incident> incidents, HealthSummary health, Dictionary<string, long[]>? accepted = null);

    /// <summary>Sends a heartbeat to show that the instance is working. Called once a minute.</summary>
    void SendHeartbeat();
}
