using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Modules.Health.Notifications;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Cli.Diagnostics;

/// <summary>Sends a test notification to each alert receiver.</summary>
internal static class AlertChecks
{
    public const string Advice = "Correct alerts.webhook, otherwise incident notifications are lost.";

    public static async Task<IReadOnlyList<CheckResult>> RunAsync(
        SiloSettings settings, TimeProvider time, CancellationToken cancellationToken) =>
        await Task.WhenAll(settings.Webhooks.Urls.Select(u => SendAsync(u, settings, time, cancellationToken)));

    private static async Task<CheckResult> SendAsync(
        Uri url, SiloSettings settings, TimeProvider time, CancellationToken cancellationToken)
    {
        string about = $"webhook {url.Host}";
        using HttpMessageInvoker http = new(new OutboundHttpHandler(time));
        WebhookReceiver receiver = new(url, settings.Keys, http, time, NullLogger.Instance);
        byte[][] note = IncidentPayload.WriteTest(settings.Webhooks, time.GetUtcNow());
        return await receiver.TryAsync(note, cancellationToken) is { } problem
            ? new CheckResult(about, Severity.Critical, $"Failed to deliver a test notification: {problem}.", Advice)
            : new CheckResult(about, null, "Test notification delivered.");
    }
}
