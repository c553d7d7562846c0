using OpSync.Contracts.Monitoring;

namespace OpSync.Silo.Monitoring;

/// <summary>
/// Compares the current incidents with those that one receiver has accepted, and returns the difference. The receiver therefore
/// converges after an escalation, a lost message, a reload or a restart.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="receiverTime">Returns the time on the receiver's clock.</param>
internal sealed class IncidentOutbox(Func<WebhookSettings> settings, Func<DateTimeOffset> receiverTime, TimeProvider time)
    : IOutbox
{
    /// <summary>
    /// Alertmanager does not persist alerts, so clients must repeat them: https://prometheus.io/docs/alerting/latest/alerts_api.
    /// </summary>
    public static readonly TimeSpan ResendInterval = TimeSpan.FromMinutes(1);

    /// <summary>If no update arrives for this long, the health monitor has moved to another silo, which then notifies.</summary>
    private static readonly TimeSpan StateLifetime = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<long, (Severity Level, bool IsResolved)> _delivered = [];
    private (Incident[] Incidents, HealthSummary Health, long At) _state = ([], new(), 0);
    private long? _alertsSentAt;   // null unless the receiver is an Alertmanager

    public string Name => "incident notifications";

    /// <summary>Replaces the state.</summary>
    /// <returns>Ids of the incidents that the receiver has not accepted in their current state.</returns>
    public long[] Update(IEnumerable<Incident> incidents, HealthSummary health)
    {
        lock (_lock)
        {
            // Resolutions come first: Alertmanager identifies an alert by labels that a later incident may share.
            Incident[] all = [.. incidents.Where(static i => i.Level > Severity.Notice).OrderBy(static i => i.Ended is null)];
            _state = (all, health, time.GetTimestamp());
            foreach (long id in _delivered.Keys.Except(all.Select(static i => i.Id)).ToArray()) _delivered.Remove(id);
            return [.. all.Where(IsDue).Select(static i => i.Id)];
        }
    }

    public Notification? Next()
    {
        lock (_lock)
        {
            if (time.GetElapsedTime(_state.At) > StateLifetime) return null;
            Incident[] due = [.. _state.Incidents.Where(IsDue)];
            if (_alertsSentAt is { } at)
            {
                Incident[] all = [.. _state.Incidents.Where(i => i.Ended is null || IsDue(i))];
                bool isDue = due.Length > 0 || all.Length > 0 && time.GetElapsedTime(at) >= ResendInterval;
                return isDue ? new Notification([WriteAlerts(all)], _ => MarkDelivered(all, isAlertmanager: true)) : null;
            }

            if (due is not [var first, ..]) return null;
            IReadOnlyList<Incident> group = Incidents.GroupByCause(due.Where(i => StateOf(i) == StateOf(first))).First();
            byte[][] others = IncidentPayload.Of(group, _state.Health, settings()).Write();
            return new Notification(
                Formats(), accepted => MarkDelivered(group, isAlertmanager: accepted is not null && !others.Contains(accepted)));

            // The alerts are written last, when the rejections of the other formats have shown the receiver's time.
            IEnumerable<byte[]> Formats()
            {
                foreach (byte[] format in others) yield return format;
                yield return WriteAlerts(group);
            }
        }
    }

    private static (Severity Level, bool IsResolved) StateOf(Incident incident) => (incident.Level, incident.Ended is not null);

    private bool IsDue(Incident incident) => !_delivered.TryGetValue(incident.Id, out var known) || known != StateOf(incident);

    private byte[] WriteAlerts(IEnumerable<Incident> incidents)
    {
        lock (_lock)
        {
            return AlertmanagerPayload.Write(
                incidents.Select(i => (i, _delivered.TryGetValue(i.Id, out var known) ? known.Level : i.Level)),
                settings().Service, receiverTime());
        }
    }

    private void MarkDelivered(IEnumerable<Incident> incidents, bool isAlertmanager)
    {
        lock (_lock)
        {
            foreach (Incident incident in incidents) _delivered[incident.Id] = StateOf(incident);
            if (isAlertmanager) _alertsSentAt = time.GetTimestamp();
        }
    }
}
