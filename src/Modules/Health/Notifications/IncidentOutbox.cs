using OpSync.Contracts.Monitoring;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.Health.Notifications;

/// <summary>
/// Compares the current incidents with those that one receiver has accepted, and returns the difference. The receiver therefore
/// converges after an escalation, a lost message, a reload or a restart.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="receiverTime">Returns the time on the receiver's clock.</param>
internal sealed class IncidentOutbox(
    Uri url, Func<WebhookSettings> settings, Func<DateTimeOffset> receiverTime, TimeProvider time) : IOutbox
{
    /// <summary>
    /// Alertmanager does not persist alerts, so clients must repeat them: https://prometheus.io/docs/alerting/latest/alerts_api.
    /// </summary>
    public static readonly TimeSpan ResendInterval = TimeSpan.FromMinutes(1);

    /// <summary>If no update arrives for this long, the health monitor has moved to another silo, which then notifies.</summary>
    private static readonly TimeSpan StateLifetime = TimeSpan.FromMinutes(2);

    /// <summary>After this many failed attempts, the waiting messages are tried in rotation.</summary>
    private const int AttemptsInOrder = 5;

    private const string AlertsPath = "/api/v2/alerts";

    private readonly Lock _lock = new();
    private readonly Dictionary<long, (Severity Level, bool IsResolved)> _delivered = [];
    private (Incident[] Incidents, HealthSummary Health, long At) _state = ([], new(), 0);
    private long? _alertsSentAt;   // null unless the receiver is an Alertmanager
    private int _attempts;         // since the last completed notification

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
            Incident[] all = [.. _state.Incidents.Where(i => i.Ended is null || IsDue(i))];
            bool isResendDue = _alertsSentAt is { } at && time.GetElapsedTime(at) >= ResendInterval;
            if ((due.Length == 0 && isResendDue ? all : due) is not [_, ..] waiting) return null;

            // A message that keeps failing must not block the others. Those about the same problem stay in order.
            Incident[] ready = [.. waiting.DistinctBy(static i => (i.Code, i.ChainId, i.Node, i.Peer, i.Range))];
            Incident next = ready[Math.Max(0, ++_attempts - AttemptsInOrder) % ready.Length];
            IReadOnlyList<Incident> group =
                Incidents.GroupByCause(ready.Where(i => StateOf(i) == StateOf(next))).First(g => g.Contains(next));

            // Any receiver may reject a few requests, so only Alertmanager's path rules out the other formats.
            byte[][] others = _alertsSentAt is not null && url.AbsolutePath.EndsWith(AlertsPath, StringComparison.Ordinal)
                ? [] : IncidentPayload.Of(group, _state.Health, settings()).Write();
            return new Notification(Formats(), OnDone);

            // The alerts are written last, when the rejections of the other formats have shown the receiver's time.
            IEnumerable<byte[]> Formats()
            {
                foreach (byte[] format in others) yield return format;
                yield return WriteAlerts(all);
            }

            void OnDone(byte[]? accepted)
            {
                bool isAlertmanager = accepted is null ? _alertsSentAt is not null : !others.Contains(accepted);
                MarkDelivered(isAlertmanager ? all : group, isAlertmanager);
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
            _alertsSentAt = isAlertmanager ? time.GetTimestamp() : null;
            _attempts = 0;
        }
    }
}
