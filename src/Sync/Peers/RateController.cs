namespace OpSync.Sync.Peers;

/// <summary>One data source's token bucket, window and response timeout. <see cref="PeerAdmission"/> enforces them.</summary>
/// <remarks>A <c>responseBytes</c> parameter is the expected size of each call's response, or null for blocks.</remarks>
internal abstract class RateController
{
    /// <summary>Maximum retry delay when the source has no free slot. The actual delay is about one round trip.</summary>
    private static readonly TimeSpan InFlightRetry = TimeSpan.FromMilliseconds(50);

    /// <param name="restored">The state from before a restart, which has not reset the server's own bucket; or null.</param>
    protected RateController(double rate, int burst, PeerState? restored, DateTimeOffset wall, TimeSpan now)
    {
        double? tokens = restored is { Version: PeerState.CurrentVersion }
            ? restored.Tokens + (rate * Since(restored, wall).TotalSeconds)
            : null;
        Bucket = new TokenBucket(rate, burst, now, tokens);
    }

    public TokenBucket Bucket { get; }

    /// <summary>Maximum number of in-flight blocks.</summary>
    public abstract int InFlightMax { get; }

    /// <summary>Maximum number of blocks that one range should have in flight.</summary>
    public abstract int InFlightCeiling { get; }

    /// <summary>Timeout for the next block.</summary>
    public virtual ReplyTimeout Timeout => Timeouts.Current;

    /// <summary>Retry delay when the source has no free slot: about one round trip.</summary>
    public TimeSpan RoundTrip => Timeouts.Smoothed is { } known && known < InFlightRetry ? known : InFlightRetry;

    protected ReplyTimeoutEstimator Timeouts { get; } = new();

    /// <summary>Returns how many more calls the window allows.</summary>
    public abstract int CountFreeSlots(SourceLoad load, int? responseBytes, TimeSpan now);

    /// <summary>Returns the time until the rate allows the next call, or the next batch of the wanted ones.</summary>
    public abstract TimeSpan WaitForNext(int wanted, TimeSpan now);

    /// <summary>Consumes tokens for calls that are being sent. Any excess over the available ones becomes debt.</summary>
    /// <param name="load">Without these calls.</param>
    public virtual void Take(int count, SourceLoad load, int? responseBytes, TimeSpan now)
    {
        if (!Bucket.TryTake(count, now)) Bucket.Owe(count, now);
    }

    /// <summary>Reverts the accounting for a request that was never sent.</summary>
    public abstract void Refund(TimeSpan now);

    /// <summary>Handles any response to a request for a block.</summary>
    /// <param name="firstByte">Time to the first byte.</param>
    /// <param name="elapsed">Time to the last byte.</param>
    public virtual void OnResponse(TimeSpan firstByte, TimeSpan elapsed, int bytes, TimeSpan now) =>
        Timeouts.OnResponse(firstByte, elapsed, bytes);

    /// <summary>Handles a response that contained a block, in addition to <see cref="OnResponse"/>.</summary>
    public abstract void OnBlock(int bytes, TimeSpan elapsed, TimeSpan now);

    public abstract void OnMisbehavior(TimeSpan now);

    /// <summary>Handles a sign that the source is overloaded.</summary>
    public abstract void OnRefused(TimeSpan now);

    /// <summary>Handles the timeout of a request for a block.</summary>
    /// <param name="respondsToOthers">True if the source responded to other such requests in the meantime.</param>
    public abstract void OnTimeout(TimeSpan elapsed, TimeSpan now, bool respondsToOthers);

    protected static TimeSpan Since(PeerState state, DateTimeOffset wall) =>
        wall > state.UpdatedAt ? wall - state.UpdatedAt : TimeSpan.Zero;
}
