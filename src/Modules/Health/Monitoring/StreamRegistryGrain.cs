using OpSync.Contracts.Serving;
using OpSync.Modules.Health.Tracking;
using Orleans.Concurrency;

namespace OpSync.Modules.Health.Monitoring;

/// <summary>Hosts the <see cref="StreamTracker"/>. It has no stored state, so it responds while the database is busy.</summary>
[Reentrant]
[GrainType("streams")]
internal sealed class StreamRegistryGrain(TimeProvider time) : Grain, IStreamRegistryGrain
{
    /// <summary>Time in which every gateway reports to a new activation. Until then, a list might lack streams.</summary>
    private static readonly TimeSpan WarmUpTime = 2 * GatewayStreams.Period;

    /// <summary>Together with the warm-up, this stays below the gateways' shortest timeout for a call.</summary>
    private static readonly TimeSpan ConfirmationTimeout = 2.5 * GatewayStreams.Period;

    private static readonly TimeSpan ConfirmationPollInterval = TimeSpan.FromMilliseconds(100);

    private readonly StreamTracker _tracker = new();
    private readonly long _activatedAt = time.GetTimestamp();

    private TimeSpan Clock => time.GetElapsedTime(_activatedAt);

    public Task<string[]> Report(GatewayStreams report) => Task.FromResult(_tracker.Record(report, Clock));

    public async Task<StreamReport[]> List(StreamListQuery query)
    {
        await WarmUpAsync();
        return _tracker.List(query, Clock);
    }

    public async Task<StreamEndResult> End(string streamId)
    {
        await WarmUpAsync();
        if (!_tracker.RequestEnd(streamId, Clock)) return StreamEndResult.NotFound;
        TimeSpan deadline = Clock + ConfirmationTimeout;
        while (_tracker.IsEnding(streamId))
        {
            if (Clock >= deadline) return StreamEndResult.Unconfirmed;
            await Task.Delay(ConfirmationPollInterval, time);
        }

        return StreamEndResult.Ended;
    }

    private Task WarmUpAsync()
    {
        TimeSpan left = WarmUpTime - Clock;
        return left > TimeSpan.Zero ? Task.Delay(left, time) : Task.CompletedTask;
    }
}
