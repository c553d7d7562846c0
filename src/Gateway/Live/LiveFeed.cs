using OpSync.Gateway.Json;

namespace OpSync.Gateway.Live;

/// <summary>Publishes one subject's state by polling the grains at a fixed interval, and a heartbeat with its age.</summary>
internal sealed class LiveFeed(LiveSubject subject, string epoch, LiveSource source, TimeProvider time)
    : Feed(new LiveLog(epoch, KeysMax))
{
    /// <summary>Maximum items per subject, enough for the open ranges and listed peers of several chains.</summary>
    private const int KeysMax = 2_048;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);

    /// <summary>Just below two periods, so that every second pass has a heartbeat.</summary>
    private static readonly TimeSpan HeartbeatIntervalMin = TimeSpan.FromMilliseconds(900);

    /// <summary>How long the feed survives without subscribers, so that a reconnecting subscriber misses nothing.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    private volatile byte[]? _heartbeat;

    /// <summary>
    /// The latest heartbeat on the wire, which describes the events in the log; null while the feed is not polling. It is not in
    /// the log, because it must follow those events, and has no ID.
    /// </summary>
    public byte[]? Heartbeat => _heartbeat;

    private LivePoller Poller => field ??= new LivePoller(Log, time);

    public override async Task RunAsync(CancellationToken cancellationToken)
    {
        long watchedAt = time.GetTimestamp();
        long heartbeatAt = watchedAt;
        using PeriodicTimer timer = new(Period, time);
        do
        {
            if (!HasSubscribers)
            {
                _heartbeat = null;
                if (time.GetElapsedTime(watchedAt) > IdleMax) return;
                continue;
            }

            watchedAt = time.GetTimestamp();
            StaleItemJson[] stale = await Poller.PollAsync(source.ListReads(subject));
            if (_heartbeat is not null && time.GetElapsedTime(heartbeatAt) < HeartbeatIntervalMin) continue;
            heartbeatAt = time.GetTimestamp();
            HeartbeatJson heartbeat = source.CreateHeartbeat(time.GetUtcNow(), stale);
            _heartbeat = [.. "event: heartbeat\ndata: "u8, .. RedactedJson.Serialize(heartbeat), .. "\n\n"u8];
            Log.Pulse();
        }
        while (await timer.WaitForNextTickAsync(cancellationToken));
    }
}
