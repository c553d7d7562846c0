using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;

namespace OpSync.Silo.Monitoring;

/// <summary>What a receiver gets of incidents that have one cause. Chats show <c>text</c>, programs read the rest.</summary>
/// <param name="Text">All of it in a line.</param>
/// <param name="Service">Which service it comes from.</param>
/// <param name="Incident">The first of them; <c>ended</c> tells the begin from the end.</param>
/// <param name="Incidents">All of them.</param>
/// <param name="State">How all stands now: <c>well</c>, <c>catchingUp</c> or <c>notWell</c>.</param>
internal sealed record IncidentPayload(
    string Text, string Service, Incident Incident, IReadOnlyList<Incident> Incidents, string State)
{
    /// <summary>Writes the note of incidents.</summary>
    /// <param name="health">How all stands now.</param>
    public static IncidentPayload Of(IReadOnlyList<Incident> incidents, HealthSummary health, WebhookSettings settings)
    {
        Incident first = incidents[0];
        string? subject = OpSync.Contracts.Monitoring.Incidents.FormatNodes(incidents)
            ?? (first.ChainId is { } id ? settings.Chains.GetValueOrDefault(id, $"chain {id}") : null);
        string about = subject is null ? first.Text : $"{subject}: {first.Text}";
        string text = first.Ended is { } ended
            ? $"{settings.Service}, over after {TextOf(ended - first.Began)}: {WithoutQuestions(about)} {health.Text}"
            : $"{settings.Service}, {EnumText<Severity>.Of(first.Level)}: {about} {first.Advice}".TrimEnd();
        if (settings.Page is { } page) text += $" {page}";
        return new IncidentPayload(Escape(text), settings.Service, first, incidents, EnumText<HealthState>.Of(health.State));
    }

    /// <summary>What was asked of a person is settled once it is over.</summary>
    private static string WithoutQuestions(string text)
    {
        string[] rest = [.. text.Split(". ").Where(static s => !s.EndsWith('?'))];
        return rest.Length == 0 ? text : string.Join(". ", rest).TrimEnd('.') + ".";
    }

    /// <summary>A message that shows whether a receiver takes notes.</summary>
    public static IncidentPayload CreateTest(WebhookSettings settings, DateTimeOffset now)
    {
        const string content = "This is a trial message. Incidents come here.";
        Incident incident = new()
        {
            Id = 0,
            Code = "trial",
            Level = Severity.Notice,
            Text = content,
            Began = now,
            Ended = now,
        };
        return new IncidentPayload(
            $"{settings.Service}: {content}", settings.Service, incident, [incident], EnumText<HealthState>.Of(HealthState.Well));
    }

    /// <summary>The note in each form that receivers take: whole for programs and most chats, its text alone for those that
    /// refuse other fields, such as Google Chat, as Discord wants it, and as Prometheus' Alertmanager does.</summary>
    public byte[][] Write()
    {
        string plain = Text.Replace("&lt;", "<", StringComparison.Ordinal).Replace("&gt;", ">", StringComparison.Ordinal)
            .Replace("&amp;", "&", StringComparison.Ordinal);
        return
        [
            JsonSerializer.SerializeToUtf8Bytes(this, WebhookJson.Default.IncidentPayload),
            JsonSerializer.SerializeToUtf8Bytes(new ChatPayload(Text), WebhookJson.Default.ChatPayload),
            JsonSerializer.SerializeToUtf8Bytes(
                new DiscordPayload(plain.Length > ContentMax ? plain[..ContentMax] : plain, new Mentions([])),
                WebhookJson.Default.DiscordPayload),
            JsonSerializer.SerializeToUtf8Bytes(
                Incidents.SelectMany(i => AlertmanagerPayload.Of(i, Service)).ToArray(), WebhookJson.Default.AlertmanagerPayloadArray),
        ];
    }

    /// <summary>Characters that Discord takes.</summary>
    private const int ContentMax = 2_000;

    /// <summary>In chats like Slack, these three begin mentions and links, and the words of a node may have them.</summary>
    private static string Escape(string text) => text.Replace("&", "&amp;", StringComparison.Ordinal)
        .Replace("<", "&lt;", StringComparison.Ordinal).Replace(">", "&gt;", StringComparison.Ordinal);

    private static string TextOf(TimeSpan time) =>
        time < TimeSpan.FromMinutes(2) ? Amount(time.TotalSeconds, "s")
            : time < TimeSpan.FromHours(2) ? Amount(time.TotalMinutes, "min") : Amount(time.TotalHours, "h");

    private static string Amount(double amount, string unit) =>
        string.Create(CultureInfo.InvariantCulture, $"{amount:F0} {unit}");
}

/// <summary>A note for chats that take a text and nothing else.</summary>
internal sealed record ChatPayload(string Text);

/// <summary>A note for Discord. What looks like a mention in it calls nobody.</summary>
internal sealed record DiscordPayload(string Content, [property: JsonPropertyName("allowed_mentions")] Mentions Allowed);

/// <summary>A note for Alertmanager, at its path <c>/api/v2/alerts</c>.</summary>
internal sealed record AlertmanagerPayload(
    IReadOnlyDictionary<string, string> Labels, IReadOnlyDictionary<string, string> Annotations, DateTimeOffset StartsAt,
    DateTimeOffset EndsAt)
{
    /// <summary>What is not told again within 5 minutes has ended for Alertmanager, unless it was given an end.</summary>
    private static readonly TimeSpan ActiveDurationMax = TimeSpan.FromDays(30), TestDuration = TimeSpan.FromMinutes(5);

    /// <summary>Alertmanager knows an alert by its labels. An incident may have had another level when it began, so its end is
    /// told for both.</summary>
    public static AlertmanagerPayload[] Of(Incident incident, string service) =>
        incident is { Ended: not null, Level: > Severity.Notice }
            ? [Of(incident, Severity.Critical, service), Of(incident, Severity.Warning, service)]
            : [Of(incident, incident.Level, service)];

    private static AlertmanagerPayload Of(Incident incident, Severity level, string service)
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
        if (incident.Advice is { } advice) content["description"] = advice;
        DateTimeOffset end = incident.Id == 0 ? incident.Began + TestDuration : incident.Ended ?? incident.Began + ActiveDurationMax;
        return new AlertmanagerPayload(labels, content, incident.Began, end);
    }
}

/// <summary>Which mentions call somebody.</summary>
internal sealed record Mentions(string[] Parse);

/// <summary>The JSON of webhooks. Incidents look as REST shows them.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IncidentPayload))]
[JsonSerializable(typeof(ChatPayload))]
[JsonSerializable(typeof(DiscordPayload))]
[JsonSerializable(typeof(AlertmanagerPayload[]))]
internal sealed partial class WebhookJson : JsonSerializerContext;
