using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;

namespace OpSync.Modules.Health.Notifications;

/// <summary>One alert in a request to Alertmanager's <c>/api/v2/alerts</c>.</summary>
/// <remarks>An open alert has no end, so that Alertmanager expires it by its own clock, after <c>resolve_timeout</c>.</remarks>
internal sealed record AlertmanagerPayload(
    IReadOnlyDictionary<string, string> Labels, IReadOnlyDictionary<string, string> Annotations, DateTimeOffset StartsAt,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? EndsAt)
{
    /// <summary>Serializes incidents as alerts.</summary>
    /// <param name="incidents">Each incident with the severity that was last sent for it.</param>
    /// <param name="now">
    /// Alertmanager's time. Later times are clamped to it: an alert fires until its end, and is rejected if it starts after its
    /// expiry.
    /// </param>
    public static byte[] Write(IEnumerable<(Incident Incident, Severity Sent)> incidents, string service, DateTimeOffset now)
    {
        List<AlertmanagerPayload> alerts = [];
        foreach ((Incident local, Severity sent) in incidents)
        {
            Incident incident =
                local with { Began = local.Began < now ? local.Began : now, Ended = local.Ended > now ? now : local.Ended };

            // The severity is a label and thus part of the alert's identity: the alert with the other severity must be resolved.
            if (incident.Ended is { } ended)
            {
                alerts.AddRange(Of(incident, Severity.Critical, service, ended), Of(incident, Severity.Warning, service, ended));
                continue;
            }

            if (sent != incident.Level) alerts.Add(Of(incident, sent, service, now));
            alerts.Add(Of(incident, incident.Level, service, end: null));
        }

        return JsonSerializer.SerializeToUtf8Bytes([.. alerts], WebhookJson.Default.AlertmanagerPayloadArray);
    }

    private static AlertmanagerPayload Of(Incident incident, Severity level, string service, DateTimeOffset? end)
    {
        Dictionary<string, string> labels = new()
        {
            ["alertname"] = incident.Code,
            ["severity"] = EnumText<Severity>.Of(level),
            ["service"] = service,
        };
        if (incident.ChainId is { } chain) labels["chain"] = string.Create(CultureInfo.InvariantCulture, $"{chain}");
        if (incident.Node is { } node) labels["node"] = node;
        if (incident.Peer is { } peer) labels["peer"] = peer;
        Dictionary<string, string> content = new() { ["summary"] = incident.Text };
        if (incident is { Ended: null, Advice: { } advice }) content["description"] = advice;

        // Alertmanager rejects an alert that ends before it starts, which can happen after a clock adjustment.
        return new AlertmanagerPayload(labels, content, end < incident.Began ? end.Value : incident.Began, end);
    }
}
