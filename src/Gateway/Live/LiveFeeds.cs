using System.Globalization;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Live;

/// <summary>The live event feeds and the subscriber limits.</summary>
internal sealed class LiveFeeds(
    IOptionsMonitor<GatewaySettings> settings, LiveSource source,
    TimeProvider time, IHostApplicationLifetime lifetime, CallerMetrics metrics,
    ILogger<LiveFeeds> log) : Feeds<LiveFeed>(lifetime, log)
{
    /// <summary>Identifies this process instance in event IDs. The number appended to it identifies the feed instance.</summary>
    private readonly string _epoch = time.GetUtcNow().ToUnixTimeMilliseconds().ToString("x", CultureInfo.InvariantCulture);

    private long _feedNumber;

    public StreamSlots Slots { get; } = new(
        "streams of events", nameof(GatewayLimits.SubscribersMax),
        () => settings.CurrentValue.Limits.Subscribers, metrics);

    public LiveFeed Enter(LiveSubject subject) => Enter(
        subject,
        () => new LiveFeed(
            subject, string.Create(CultureInfo.InvariantCulture, $"{_epoch}.{++_feedNumber}"), source, time));
}
