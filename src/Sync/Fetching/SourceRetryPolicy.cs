namespace OpSync.Sync.Fetching;

/// <summary>How long and how often sources are asked for one thing.</summary>
/// <param name="FirstTimeout">Time for the answer of the first source.</param>
public sealed record SourceRetryOptions(TimeSpan FirstTimeout)
{
    /// <summary>Each further source has twice the time of the one before, so many times: whoever has it may be slow.</summary>
    public int DoublingsMax { get; init; }

    /// <summary>Sources that are asked in one round.</summary>
    public int SourcesMax { get; init; } = int.MaxValue;

    /// <summary>Times that all are asked again, while somebody may have it later.</summary>
    public int RetryRoundsMax { get; init; }

    /// <summary>After this time nobody is asked any more.</summary>
    public TimeSpan TimeMax { get; init; } = TimeSpan.MaxValue;
}

/// <summary>Decides how long to wait for each of the sources that may have something, and whether to ask them again. Its times
/// count from the first question.</summary>
/// <remarks>
/// <code>
/// a: has none   b: is busy   c: is late  ──►  pause  ──►  a: has none   b: has it
///    1 s           2 s          4 s                          2 s           4 s
/// </code>
/// </remarks>
public sealed class SourceRetryPolicy(SourceRetryOptions rules)
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(250);

    private int _round;
    private int _attempts;   // in this round
    private bool _mayRetry;

    /// <summary>Time for the answer of the next source; null if no further one is to be asked in this round.</summary>
    public TimeSpan? Next(TimeSpan now) => _attempts == rules.SourcesMax ? null
        : Within(rules.FirstTimeout * (1 << Math.Min(_round + _attempts, rules.DoublingsMax)), now);

    /// <summary>Takes an answer that was not what is wanted.</summary>
    public void OnFailure(FetchOutcome outcome)
    {
        if (outcome != FetchOutcome.NotAsked) _attempts++;
        if (outcome is not (FetchOutcome.NotFound or FetchOutcome.Unsupported)) AllowRetry();
    }

    /// <summary>Somebody who cannot be asked now may have it, too.</summary>
    public void AllowRetry() => _mayRetry = true;

    /// <summary>Ends a round in which nobody had it.</summary>
    /// <returns>The pause before the next one; null if there is none.</returns>
    public TimeSpan? EndRound(TimeSpan now)
    {
        if (!_mayRetry || _round == rules.RetryRoundsMax) return null;
        (_attempts, _mayRetry) = (0, false);
        return Within(InitialBackoff * (1 << _round++), now);
    }

    /// <summary>A time, or what is left if that is less; null if nothing is.</summary>
    private TimeSpan? Within(TimeSpan time, TimeSpan now)
    {
        TimeSpan left = rules.TimeMax - now;
        return left <= TimeSpan.Zero ? null : time < left ? time : left;
    }
}
