using Microsoft.Extensions.Logging;
using OpSync.Grains;
using OpSync.Grains.Documents;
using OpSync.Modules.Fleet.Nodes;

namespace OpSync.Modules.Fleet.Pair;

/// <summary>Sends heartbeats to the other instance of the HA pair, periodically and on each change of a role.</summary>
internal sealed class PairHeartbeatSender(NodeServices silo, ILogger<PairHeartbeatSender> log)
{
    /// <summary>Combines the changes of many clients into few requests.</summary>
    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(50);

    /// <summary>Retry interval for an instance without heartbeats. A heartbeat from that instance ends the wait.</summary>
    private static readonly TimeSpan UnsupportedInterval = TimeSpan.FromSeconds(30);

    private long? _unsupportedAt;

    public void Start(CancellationToken stop) => (silo.Scheduler ?? new BackgroundScheduler()).Start(() => RunAsync(stop));

    private async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            Task changed = silo.Heartbeats.OwnChanged;
            await SendAsync();
            await changed.WaitAtMostAsync(PairHeartbeats.Period, silo.Time, stop);
            if (changed.IsCompleted) await Task.Delay(IntervalMin, silo.Time, CancellationToken.None);
        }
    }

    private async Task SendAsync()
    {
        bool isUnsupported = _unsupportedAt is { } at && silo.Time.GetElapsedTime(at) < UnsupportedInterval;
        if (isUnsupported && !silo.Heartbeats.HasReceived) return;
        try
        {
            HeartbeatResult result = await silo.Pair.SendHeartbeatAsync(silo.Heartbeats.Build());
            _unsupportedAt = result.IsUnsupported ? silo.Time.GetTimestamp() : null;
            silo.Heartbeats.OnResult(result);
        }
        catch (Exception e)
        {
            SharedLog.CallFailed(log, "the heartbeat of the HA pair", e);
        }
    }
}
