using OpSync.Codec.Primitives;

namespace OpSync.Sync.Fetching;

/// <summary>Timeouts and retry limits for requesting one item from several data sources.</summary>
/// <param name="FirstTimeout">Timeout for the first source.</param>
public sealed record SourceRetryOptions(TimeSpan FirstTimeout)
{
    /// <summary>
    /// Maximum number of times that the timeout doubles, once per further source, because the source that has the item may be
    /// slow.
    /// </summary>
    public int DoublingsMax { get; init; }

    /// <summary>Maximum number of sources tried per round.</summary>
    public int SourcesMax { get; init; } = int.MaxValue;

    /// <summary>Maximum number of retry rounds, used while a source may still serve the item later.</summary>
    public int RetryRoundsMax { get; init; }

    /// <summary>Overall deadline, after which no more requests are sent.</summary>
    public TimeSpan TimeMax { get; init; } = TimeSpan.MaxValue;
}

/// <summary>
/// Decides the timeout for each data source that may have an item, and whether to retry. Times are relative to the first request.
/// </summary>
/// <remarks>
/// <code>
/// a: not found   b: busy   c: timeout  ──►  backoff  ──►  a: not found   b: success
///    1 s            2 s       4 s                            2 s            4 s
/// </code>
/// </remarks>
public sealed class SourceRetryPolicy(SourceRetryOptions rules)
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(250);

    private int _round;
    private int _attempts;   // in this round
    private bool _mayRetry;

    /// <summary>Returns the timeout for the next source, or null if no more sources may be tried in this round.</summary>
    public TimeSpan? Next(TimeSpan now) => _attempts == rules.SourcesMax ? null
        : Within(new Backoff(rules.FirstTimeout, rules.DoublingsMax).After(_round + _attempts), now);

    /// <summary>Records an unsuccessful outcome.</summary>
    public void OnFailure(FetchOutcome outcome)
    {
        if (outcome != FetchOutcome.NotAsked) _attempts++;
        if (outcome is not (FetchOutcome.NotFound or FetchOutcome.Unsupported)) AllowRetry();
    }

    /// <summary>Allows a retry round, because a source that is currently unavailable may have the item.</summary>
    public void AllowRetry() => _mayRetry = true;

    /// <summary>Ends a round in which no source had the item.</summary>
    /// <returns>The backoff before the next round; null if there is no next round.</returns>
    public TimeSpan? EndRound(TimeSpan now)
    {
        if (!_mayRetry || _round == rules.RetryRoundsMax) return null;
        _attempts = 0;
        _mayRetry = false;
        return Within(new Backoff(InitialBackoff, rules.RetryRoundsMax).After(_round++), now);
    }

    /// <summary>Limits a duration to the time left before the deadline. Returns null if the deadline has passed.</summary>
    private TimeSpan? Within(TimeSpan time, TimeSpan now)
    {
        TimeSpan left = rules.TimeMax - now;
        return left <= TimeSpan.Zero ? null : Monotonic.Min(time, left);
    }
}
