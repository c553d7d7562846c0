using OpSync.Contracts.Monitoring;
using OpSync.Contracts.Nodes;

namespace OpSync.Modules.Health.Notifications;

/// <summary>Ensures that only one instance of an HA pair sends alerts for fleet incidents.</summary>
/// <remarks>
/// The secondary suppresses an alert as long as it receives messages from the primary and the primary has sent that alert. In
/// doubt, both send it:
/// <code>
/// the primary alerted within 15 s          the secondary sends nothing, not even the resolution
/// the primary does not or no longer see it the secondary alerts after 15 s if the incident is still open
/// no messages from the primary             the secondary alerts for all open incidents and continues alone
/// </code>
/// Each instance always alerts for its own problems, such as a full disk.
/// </remarks>
/// <param name="suppressed">Incidents that were suppressed before a restart.</param>
/// <param name="start">Monotonic time.</param>
internal sealed class PairAlertDeduplicator(IEnumerable<Incident> suppressed, TimeSpan start)
{
    /// <summary>The primary evaluates health every 5 s, and its grace period may end slightly later.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(15);

    private readonly Dictionary<long, (Incident Incident, TimeSpan Since, TimeSpan? AlertedAt)> _suppressed =
        suppressed.ToDictionary(static i => i.Id, i => (i, start, (TimeSpan?)null));

    /// <summary>Ids of the suppressed incidents.</summary>
    public long[] Suppressed => [.. _suppressed.Keys];

    /// <summary>
    /// Returns the keys of the open shared incidents for which this instance has sent alerts, for the other instance.
    /// </summary>
    public string[] GetAlertedKeys(IEnumerable<Incident> incidents) =>
        [.. incidents.Where(i => i.Ended is null && IsShared(i) && !_suppressed.ContainsKey(i.Id)).Select(KeyOf)];

    /// <summary>Processes incidents that have opened or resolved.</summary>
    /// <param name="other">Status of the other instance; null if there is none.</param>
    /// <param name="clock">Monotonic time.</param>
    /// <returns>The incidents to alert on, including previously suppressed ones.</returns>
    public List<Incident> Filter(IReadOnlyList<Incident> changed, PairReport? other, TimeSpan clock)
    {
        List<Incident> toSend = [];
        foreach (Incident incident in changed)
        {
            if (incident.Ended is null && other is { IsSecond: true } && MayPrimaryAlert(incident, other))
                _suppressed[incident.Id] = (incident, clock, null);
            else if (incident.Ended is null || !_suppressed.Remove(incident.Id)) toSend.Add(incident);
        }

        foreach ((Incident incident, TimeSpan since, TimeSpan? alertedAt) in _suppressed.Values.ToArray())
        {
            bool isPrimaryReachable = other is { IsSecond: true };
            TimeSpan? last = isPrimaryReachable && other!.Told.Contains(KeyOf(incident)) ? clock : alertedAt;
            _suppressed[incident.Id] = (incident, since, last);
            // It may resolve here slightly later than there.
            bool isSuppressed = (isPrimaryReachable && clock - last < GracePeriod)
                || (other is not null && clock - since < GracePeriod);  // after startup, no message has arrived yet
            if (!isSuppressed && _suppressed.Remove(incident.Id)) toSend.Add(incident);
        }

        return toSend;
    }

    /// <summary>Only the instance that took over sees a failover, so waiting for the primary would just delay it.</summary>
    private static bool MayPrimaryAlert(Incident incident, PairReport primary) =>
        incident.Code == Conditions.NodeFailover.Code ? primary.Told.Contains(KeyOf(incident)) : IsShared(incident);

    private static bool IsShared(Incident incident) =>
        incident.Node is not null || Conditions.Find(incident.Code)?.IsShared == true;

    /// <summary>Both instances use the same node names and chain ids, so the keys match.</summary>
    private static string KeyOf(Incident incident) => $"{incident.Code} {incident.ChainId} {incident.Node}";
}
