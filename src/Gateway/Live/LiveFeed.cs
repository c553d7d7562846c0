using Microsoft.Extensions.Logging;
using OpSync.Contracts;

namespace OpSync.Gateway.Live;

/// <summary>Publishes one subject's state by polling the grains at a fixed interval.</summary>
internal sealed class LiveFeed(LiveSubject subject, string epoch, LiveSource source, TimeProvider time, ILogger log)
    : Feed(new LiveLog(epoch, KeysMax))
{
    /// <summary>Maximum items per subject, enough for the open ranges and listed peers of several chains.</summary>
    private const int KeysMax = 2_048;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PulsePeriod = TimeSpan.FromSeconds(15);

    /// <summary>How long the feed survives without subscribers, so that a reconnecting subscriber misses nothing.</summary>
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(30);

    public override async Task RunAsync(CancellationToken cancellationToken)
    {
        long pulsedAt = time.GetTimestamp();
        long watchedAt = pulsedAt;
        using PeriodicTimer timer = new(Period, time);
        do
        {
            if (HasSubscribers)
            {
                watchedAt = time.GetTimestamp();
                try
                {
                    await source.ReadAsync(subject, Log);
                }
                catch (Exception e) when (TransientErrors.IsTransient(e))
                {
                    Gateway.Log.FeedFailed(log, subject.ToString(), subject.ChainId, subject.RangeId, e);
                }

                if (time.GetElapsedTime(pulsedAt) >= PulsePeriod)
                {
                    pulsedAt = time.GetTimestamp();
                    Log.Pulse();
                }
            }
            else if (time.GetElapsedTime(watchedAt) > IdleMax)
            {
                return;
            }
        }
        while (await timer.WaitForNextTickAsync(cancellationToken));
    }
}
