using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Grains.Monitoring;
using OpSync.Silo.Http;

namespace OpSync.Silo.Monitoring;

/// <summary>
/// Posts incidents to all configured receivers, and heartbeats to the heartbeat URL. A slow or unavailable receiver does not
/// delay the others.
/// </summary>
internal sealed class WebhookNotifier : BackgroundService, IIncidentNotifier
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly ReloadableOptions<ServerHeaders> _keys;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly HttpMessageInvoker _http;
    private readonly Lock _lock = new();
    private volatile WebhookSettings _settings = new();
    private volatile Line[] _targets = [];

    /// <param name="keys">Authentication headers for receivers.</param>
    /// <param name="handler">Sends the requests; null for the default network handler.</param>
    public WebhookNotifier(
        WebhookSettings settings, ReloadableOptions<ServerHeaders> keys, TimeProvider time, ILogger<WebhookNotifier> log,
        HttpMessageHandler? handler = null)
    {
        (_keys, _time, _log) = (keys, time, log);
        _http = new HttpMessageInvoker(handler ?? new OutboundHttpHandler(time));
        Reload(settings);
    }

    /// <summary>Applies new settings. Receivers that remain configured keep their queued notifications.</summary>
    public void Reload(WebhookSettings settings)
    {
        IEnumerable<(Uri, NotificationKind)> wanted = settings.Urls.Select(static u => (u, NotificationKind.Incidents));
        if (settings.Heartbeat is { } heartbeat) wanted = wanted.Append((heartbeat, NotificationKind.Heartbeats));
        lock (_lock)
        {
            Line[] before = _targets;
            _settings = settings;
            _targets = [.. wanted.Select(w => Array.Find(before, l => (l.Url, l.Kind) == w) ?? Begin(w))];
            foreach (Line gone in before.Except(_targets)) gone.Stop.Cancel();
        }
    }

    /// <inheritdoc/>
    public bool HasReceivers =>
        Array.Exists(_targets, static l => l.Kind == NotificationKind.Incidents && l.Receiver.IsResponding);

    /// <inheritdoc/>
    public void Notify(IReadOnlyList<Incident> incidents, HealthSummary health)
    {
        Line[] targets = Array.FindAll(_targets, static l => l.Kind == NotificationKind.Incidents);
        if (incidents[0].Level < Severity.Warning || targets.Length == 0) return;
        byte[][] formats = IncidentPayload.Of(incidents, health, _settings).Write();
        foreach (Line target in targets) target.Receiver.Add(formats);
    }

    /// <inheritdoc/>
    public void SendHeartbeat() => Array.Find(_targets, static l => l.Kind == NotificationKind.Heartbeats)?.Receiver.Add([]);

    /// <inheritdoc/>
    public override void Dispose()
    {
        Reload(new WebhookSettings());
        base.Dispose();
        _http.Dispose();
    }

    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Delay(Timeout.Infinite, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Reload(new WebhookSettings());
    }

    private Line Begin((Uri Url, NotificationKind Kind) wanted)
    {
        WebhookReceiver receiver = new(wanted.Url, _keys, wanted.Kind, _http, _time, _log);
        CancellationTokenSource stop = new();
        _ = Loop.RunPeriodicAsync(
            RetryAfter, _time, receiver.RunAsync, e => Log.Failed(_log, nameof(WebhookNotifier), e), stop.Token);
        return new Line(wanted.Url, wanted.Kind, receiver, stop);
    }

    /// <summary>A receiver and the cancellation source of its delivery loop.</summary>
    private sealed record Line(Uri Url, NotificationKind Kind, WebhookReceiver Receiver, CancellationTokenSource Stop);
}
