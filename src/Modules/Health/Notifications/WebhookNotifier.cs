using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Contracts;
using OpSync.Contracts.Monitoring;
using OpSync.Grains;
using OpSync.Silo.Hosting;
using OpSync.Silo.Http;

namespace OpSync.Modules.Health.Notifications;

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
        _keys = keys;
        _time = time;
        _log = log;
        _http = new HttpMessageInvoker(handler ?? new OutboundHttpHandler(time));
        Reload(settings);
    }

    /// <summary>Applies new settings. A new receiver gets the open incidents with the next health evaluation.</summary>
    public void Reload(WebhookSettings settings)
    {
        IEnumerable<(Uri, bool)> wanted = settings.Urls.Select(static u => (u, false));
        if (settings.Heartbeat is { } heartbeat) wanted = wanted.Append((heartbeat, true));
        lock (_lock)
        {
            Line[] before = _targets;
            _settings = settings;
            _targets = [.. wanted.Select(w => Array.Find(before, l => (l.Url, l.Outbox is HeartbeatOutbox) == w) ?? Begin(w))];
            foreach (Line gone in before.Except(_targets)) gone.Stop.Cancel();
        }
    }

    /// <inheritdoc/>
    public bool HasReceivers => Array.Exists(_targets, static l => l is { Outbox: IncidentOutbox, Receiver.IsResponding: true });

    /// <inheritdoc/>
    public IReadOnlySet<long> Publish(
        IReadOnlyList<Incident> incidents, HealthSummary health, Dictionary<string, long[]>? accepted = null)
    {
        HashSet<long> undelivered = [];
        long[] resolved = [.. incidents.Where(static i => i.Ended is not null).Select(static i => i.Id)];
        Dictionary<string, long[]> before = new(accepted ?? []);
        accepted?.Clear();
        foreach (Line target in _targets)
        {
            if (target.Outbox is not IncidentOutbox outbox) continue;

            // A receiver that was just added needs no earlier resolutions.
            string key = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(target.Url.AbsoluteUri)), 0, 8);
            HashSet<long> skipped = [.. before.GetValueOrDefault(key) ?? (before.Count > 0 ? resolved : [])];
            long[] due = outbox.Update(incidents.Where(i => !skipped.Contains(i.Id)), health);
            accepted?[key] = [.. resolved.Except(due)];
            undelivered.UnionWith(due);
            target.Receiver.Wake();
        }

        return undelivered;
    }

    /// <inheritdoc/>
    public void SendHeartbeat()
    {
        if (Array.Find(_targets, static l => l.Outbox is HeartbeatOutbox) is not { Outbox: HeartbeatOutbox outbox } target)
            return;
        outbox.Add();
        target.Receiver.Wake();
    }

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

    private Line Begin((Uri Url, bool IsHeartbeat) wanted)
    {
        WebhookReceiver receiver = new(wanted.Url, _keys, _http, _time, _log);
        IOutbox outbox = wanted.IsHeartbeat
            ? new HeartbeatOutbox(_time) : new IncidentOutbox(wanted.Url, () => _settings, () => receiver.Now, _time);
        CancellationTokenSource stop = new();
        _ = Loop.RunPeriodicAsync(
            RetryAfter, _time, token => receiver.RunAsync(outbox, token),
            e => SharedLog.Failed(_log, nameof(WebhookNotifier), e), stop.Token);
        return new Line(wanted.Url, outbox, receiver, stop);
    }

    /// <summary>A receiver, its outbox and the cancellation source of its delivery loop.</summary>
    private sealed record Line(Uri Url, IOutbox Outbox, WebhookReceiver Receiver, CancellationTokenSource Stop);
}
