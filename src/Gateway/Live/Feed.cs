namespace OpSync.Gateway.Live;

/// <summary>Publishes events for one subject while it has subscribers. All subscribers share one feed.</summary>
internal abstract class Feed(LiveLog log)
{
    private int _subscribers;

    /// <summary>The published events. Each subscriber is just a cursor into this log.</summary>
    public LiveLog Log => log;

    public bool HasSubscribers => Volatile.Read(ref _subscribers) > 0;

    /// <summary>True after a failure. Subscribers must then reconnect.</summary>
    public bool HasFailed { get; private set; }

    public void Enter() => Interlocked.Increment(ref _subscribers);

    public void Leave() => Interlocked.Decrement(ref _subscribers);

    /// <summary>Runs until there are no subscribers. If called again, resumes where it stopped.</summary>
    public abstract Task RunAsync(CancellationToken cancellationToken);

    /// <summary>Ends the feed for its subscribers.</summary>
    public void Fail()
    {
        HasFailed = true;
        log.Pulse();
    }
}
