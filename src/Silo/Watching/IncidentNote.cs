using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using OpSync.Contracts;
using OpSync.Contracts.Watching;

namespace OpSync.Silo.Watching;

/// <summary>What a receiver gets of incidents that have one cause. Chats show <c>text</c>, programs read the rest.</summary>
/// <param name="Text">All of it in a line.</param>
/// <param name="Service">Which service it comes from.</param>
/// <param name="Incident">The first of them; <c>ended</c> tells the begin from the end.</param>
/// <param name="Incidents">All of them.</param>
/// <param name="State">How all stands now: <c>well</c>, <c>catchingUp</c> or <c>notWell</c>.</param>
internal sealed record IncidentNote(
    string Text, string Service, Incident Incident, IReadOnlyList<Incident> Incidents, string State)
{
    /// <summary>Writes the note of incidents.</summary>
    /// <param name="verdict">How all stands now.</param>
    public static IncidentNote Of(IReadOnlyList<Incident> incidents, Verdict verdict, WebhookSettings settings)
    {
        Incident first = incidents[0];
        string? subject = Contracts.Watching.Incidents.NodesOf(incidents)
            ?? (first.ChainId is { } id ? settings.Chains.GetValueOrDefault(id, $"chain {id}") : null);
        string about = subject is null ? first.Text : $"{subject}: {first.Text}";
        string text = first.Ended is { } ended
            ? $"{settings.Service}, over after {TextOf(ended - first.Began)}: {WithoutQuestions(about)} {verdict.Text}"
            : $"{settings.Service}, {EnumText<TroubleLevel>.Of(first.Level)}: {about} {first.Advice}".TrimEnd();
        if (settings.Page is { } page) text += $" {page}";
        return new IncidentNote(Escape(text), settings.Service, first, incidents, EnumText<VerdictState>.Of(verdict.State));
    }

    /// <summary>What was asked of a person is settled once it is over.</summary>
    private static string WithoutQuestions(string text)
    {
        string[] rest = [.. text.Split(". ").Where(static s => !s.EndsWith('?'))];
        return rest.Length == 0 ? text : string.Join(". ", rest).TrimEnd('.') + ".";
    }

    /// <summary>A message that shows whether a receiver takes notes.</summary>
    public static IncidentNote Trial(WebhookSettings settings, DateTimeOffset now)
    {
        const string words = "This is a trial message. Incidents come here.";
        Incident incident = new()
        {
            Id = 0,
            Code = "trial",
            Level = TroubleLevel.Notice,
            Text = words,
            Began = now,
            Ended = now,
        };
        return new IncidentNote(
            $"{settings.Service}: {words}", settings.Service, incident, [incident], EnumText<VerdictState>.Of(VerdictState.Well));
    }

    /// <summary>The note in each form that receivers take: whole for programs and most chats, its text alone for those that
    /// refuse other fields, such as Google Chat, as Discord wants it, and as Prometheus' Alertmanager does.</summary>
    public byte[][] Write()
    {
        string plain = Text.Replace("&lt;", "<", StringComparison.Ordinal).Replace("&gt;", ">", StringComparison.Ordinal)
            .Replace("&amp;", "&", StringComparison.Ordinal);
        return
        [
            JsonSerializer.SerializeToUtf8Bytes(this, WebhookJson.Default.IncidentNote),
            JsonSerializer.SerializeToUtf8Bytes(new TextNote(Text), WebhookJson.Default.TextNote),
            JsonSerializer.SerializeToUtf8Bytes(
                new ContentNote(plain.Length > ContentMax ? plain[..ContentMax] : plain, new Mentions([])),
                WebhookJson.Default.ContentNote),
            JsonSerializer.SerializeToUtf8Bytes(
                Incidents.SelectMany(i => AlertNote.Of(i, Service)).ToArray(), WebhookJson.Default.AlertNoteArray),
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
internal sealed record TextNote(string Text);

/// <summary>A note for Discord. What looks like a mention in it calls nobody.</summary>
internal sealed record ContentNote(string Content, [property: JsonPropertyName("allowed_mentions")] Mentions Allowed);

/// <summary>A note for Alertmanager, at its path <c>/api/v2/alerts</c>.</summary>
internal sealed record AlertNote(
    IReadOnlyDictionary<string, string> Labels, IReadOnlyDictionary<string, string> Annotations, DateTimeOffset StartsAt,
    DateTimeOffset EndsAt)
{
    /// <summary>What is not told again within 5 minutes has ended for Alertmanager, unless it was given an end.</summary>
    private static readonly TimeSpan LastsMax = TimeSpan.FromDays(30), TrialLasts = TimeSpan.FromMinutes(5);

    /// <summary>Alertmanager knows an alert by its labels. An incident may have had another level when it began, so its end is
    /// told for both.</summary>
    public static AlertNote[] Of(Incident incident, string service) =>
        incident is { Ended: not null, Level: > TroubleLevel.Notice }
            ? [Of(incident, TroubleLevel.Critical, service), Of(incident, TroubleLevel.Warning, service)]
            : [Of(incident, incident.Level, service)];

    private static AlertNote Of(Incident incident, TroubleLevel level, string service)
    {
        Dictionary<string, string> labels = new()
        {
            ["alertname"] = incident.Code,
            ["severity"] = EnumText<TroubleLevel>.Of(level),
            ["service"] = service,
        };
        if (incident.ChainId is { } chain) labels["chain"] = string.Create(CultureInfo.InvariantCulture, $"{chain}");
        if (incident.Node is { } node) labels["node"] = node;
        if (incident.Peer is { } peer) labels["peer"] = peer;
        Dictionary<string, string> words = new() { ["summary"] = incident.Text };
        if (incident.Advice is { } advice) words["description"] = advice;
        DateTimeOffset end = incident.Id == 0 ? incident.Began + TrialLasts : incident.Ended ?? incident.Began + LastsMax;
        return new AlertNote(labels, words, incident.Began, end);
    }
}

/// <summary>Which mentions call somebody.</summary>
internal sealed record Mentions(string[] Parse);

/// <summary>The JSON of webhooks. Incidents look as REST shows them.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IncidentNote))]
[JsonSerializable(typeof(TextNote))]
[JsonSerializable(typeof(ContentNote))]
[JsonSerializable(typeof(AlertNote[]))]
internal sealed partial class WebhookJson : JsonSerializerContext;
