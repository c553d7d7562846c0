using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace OpSync.Gateway.Live;

/// <summary>The active feeds, one per subject.</summary>
internal abstract class Feeds<TFeed>(IHostApplicationLifetime lifetime, ILogger log)
    where TFeed : Feed
{
    private readonly Lock _lock = new();
    private readonly Dictionary<LiveSubject, TFeed> _feeds = [];

    protected ILogger Logger => log;

    public int Count
    {
        get
        {
            lock (_lock) return _feeds.Count;
        }
    }

    /// <summary>Subscribes to a feed, starting it if necessary. Call <see cref="Feed.Leave"/> to unsubscribe.</summary>
    protected TFeed Enter(LiveSubject subject, Func<TFeed> make)
    {
        lock (_lock)
        {
            if (!_feeds.TryGetValue(subject, out TFeed? feed))
            {
                TFeed fresh = feed = _feeds[subject] = make();
                _ = Task.Run(() => RunAsync(subject, fresh));
            }

            feed.Enter();
            return feed;
        }
    }

    private async Task RunAsync(LiveSubject subject, TFeed feed)
    {
        CancellationToken stopping = lifetime.ApplicationStopping;
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                await feed.RunAsync(stopping);
                lock (_lock)
                {
                    if (feed.HasSubscribers) continue;
                    _feeds.Remove(subject);
                    return;
                }
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The process stops.
        }
        catch (Exception e)
        {
            // Subscribers reconnect and start from the beginning.
            Log.FeedFailed(log, subject.ToString(), subject.ChainId, subject.RangeId, e);
            lock (_lock) _feeds.Remove(subject);
            feed.Fail();
        }
    }
}

/// <summary>What a stream of events is about: one range, one chain, or the whole service.</summary>
internal readonly record struct LiveSubject(ulong? ChainId, string? RangeId)
{
    public static LiveSubject Service => default;

    public override string ToString()
    {
        if (RangeId is not null) return $"range {ChainId}-{RangeId}";
        return ChainId is { } chain ? $"chain {chain}" : "the service";
    }
}
