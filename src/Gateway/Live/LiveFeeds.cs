using System.Globalization;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using OpSync.Gateway.Security;
using OpSync.Gateway.Telemetry;

namespace OpSync.Gateway.Live;

/// <summary>The feeds of live events, and the places of those who watch.</summary>
internal sealed class LiveFeeds(
    GatewaySettings settings, LiveSource source, TimeProvider time, IHostApplicationLifetime lifetime, CallerMetrics metrics,
    ILogger<LiveFeeds> log) : Feeds<LiveFeed>(lifetime, log)
{
    /// <summary>Names this life of the process in event ids; the number behind it names the life of a feed.</summary>
    private readonly string _epoch = time.GetUtcNow().ToUnixTimeMilliseconds().ToString("x", CultureInfo.InvariantCulture);

    private long _feedNumber;

    public StreamSlots Slots { get; } = new(
        "streams of events", nameof(GatewayLimits.SubscribersMax),
        () => (settings.Limits.SubscribersMax, settings.Limits.CallerSubscribersMax), metrics);

    public LiveFeed Enter(LiveSubject subject) => Enter(
        subject, () => new LiveFeed(subject, string.Create(CultureInfo.InvariantCulture, $"{_epoch}.{++_feedNumber}"), source, time, Logger));
}
