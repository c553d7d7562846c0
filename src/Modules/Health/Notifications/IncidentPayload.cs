using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.RegularExpressions;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Silo.Hosting;

namespace OpSync.Modules.Health.Notifications;

/// <summary>
/// The webhook payload for incidents with a common cause. Chat services display <c>text</c>; programs read the other fields.
/// </summary>
/// <param name="Text">A one-line summary.</param>
/// <param name="Service">Name of the sending instance.</param>
/// <param name="Incident">The first incident. <c>ended</c> is set if it is resolved.</param>
/// <param name="Incidents">All incidents.</param>
/// <param name="State">The current health status: <c>well</c>, <c>catchingUp</c> or <c>notWell</c>.</param>
internal sealed partial record IncidentPayload(
    string Text, string Service, Incident Incident, IReadOnlyList<Incident> Incidents, string State)
{
    /// <summary>Creates the payload for a group of incidents.</summary>
    /// <param name="health">The current health status.</param>
    public static IncidentPayload Of(IReadOnlyList<Incident> incidents, HealthSummary health, WebhookSettings settings)
    {
        incidents = [.. incidents.Select(static i => i.Ended is null ? i : i with { Advice = null })];
        Incident first = incidents[0];
        string? subject = OpSync.Contracts.Monitoring.Incidents.FormatNodes(incidents)
            ?? OpSync.Contracts.Monitoring.Incidents.FormatChains(
                incidents, id => settings.Chains.GetValueOrDefault(id, $"chain {id}"));
        string problem = first.Ended is null ? first.Text : $"The problem was: {DescribeResolved(first)}";
        string about = subject is null ? problem : $"{subject}: {problem}";
        string? removed = OpSync.Contracts.Monitoring.Incidents.FormatNodes(incidents.Where(static i => i.NodeRemoved));
        string outcome = removed is null ? "resolved" : "closed";
        string result = removed is null ? $"Current status: {health.Text}" : $"Removed, not repaired: {removed}.";
        string text = first.Ended is { } ended
            ? $"{settings.Service}, {outcome} after {TextOf(ended - first.Began)} ({first.Code}): {about} {result}"
            : $"{settings.Service}, {EnumText<Severity>.Of(first.Level)} ({first.Code}): {about} {first.Advice}".TrimEnd();
        if (settings.Page is { } page) text += $" {page}";
        return new IncidentPayload(Escape(text), settings.Service, first, incidents, EnumText<HealthState>.Of(health.State));
    }

    /// <summary>
    /// Returns an incident's text without the advice that it may include. The first sentence states the problem. The text of a
    /// failover has no advice, and ends with the block of the failback.
    /// </summary>
    private static string DescribeResolved(Incident incident) =>
        incident.Code == Conditions.NodeFailover.Code ? incident.Text : Advice().Replace(incident.Text, ".");

    /// <summary>Matches everything after the first sentence, or from an instruction within it.</summary>
    [GeneratedRegex(@"(?:\. |[:;] (?:add|check|enable|remove|restart|run|set|start|upgrade|use) ).*", RegexOptions.Singleline)]
    private static partial Regex Advice();

    /// <summary>Returns a test notification in every supported format.</summary>
    public static byte[][] WriteTest(WebhookSettings settings, DateTimeOffset now)
    {
        const string content = "This is a test notification. Incidents will be sent here.";
        Incident incident = new()
        {
            Id = 0,
            Code = "trial",
            Level = Severity.Notice,
            Text = content,
            Began = now,
            Ended = now,
        };
        IncidentPayload payload = new(
            $"{settings.Service}: {content}", settings.Service, incident, [incident], EnumText<HealthState>.Of(HealthState.Well));

        // Alertmanager does not forward an alert that is already resolved.
        byte[] alert = AlertmanagerPayload.Write([(incident with { Ended = null }, incident.Level)], settings.Service, now);
        return [.. payload.Write(), alert];
    }

    /// <summary>
    /// Serializes the notification in 3 formats: the full payload for programs and most chat services, text only for
    /// services that reject other fields (such as Google Chat), and Discord.
    /// </summary>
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
        ];
    }

    /// <summary>Discord's maximum message length.</summary>
    private const int ContentMax = 2_000;

    /// <summary>
    /// Escapes the 3 characters that start mentions and links in Slack and similar services. A node's error message may contain
    /// them.
    /// </summary>
    private static string Escape(string text) => text.Replace("&", "&amp;", StringComparison.Ordinal)
        .Replace("<", "&lt;", StringComparison.Ordinal).Replace(">", "&gt;", StringComparison.Ordinal);

    private static string TextOf(TimeSpan time) => time switch
    {
        { TotalMinutes: < 2 } => Amount(time.TotalSeconds, "s"),
        { TotalHours: < 2 } => Amount(time.TotalMinutes, "min"),
        _ => Amount(time.TotalHours, "h"),
    };

    private static string Amount(double amount, string unit) =>
        string.Create(CultureInfo.InvariantCulture, $"{amount:F0} {unit}");
}

/// <summary>The payload for chat services that accept only a text field.</summary>
internal sealed record ChatPayload(string Text);

/// <summary>The payload for Discord, with mentions disabled.</summary>
internal sealed record DiscordPayload(string Content, [property: JsonPropertyName("allowed_mentions")] Mentions Allowed);

/// <summary>The mention types that Discord may notify.</summary>
internal sealed record Mentions(string[] Parse);

/// <summary>JSON serialization for webhooks. Incidents have the same format as in the REST API.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(IncidentPayload))]
[JsonSerializable(typeof(ChatPayload))]
[JsonSerializable(typeof(DiscordPayload))]
[JsonSerializable(typeof(AlertmanagerPayload[]))]
internal sealed partial class WebhookJson : JsonSerializerContext;
