using static OpSync.Sync.Fetching.Monotonic;

namespace OpSync.Sync.Fetching;

/// <summary>Schedules the polls of one trusted source so that each follows shortly after the source has a new block.</summary>
/// <remarks>
/// <code>
/// blocks   |         |         |         |          A hit is a poll that finds a new block. The next poll follows slightly less
/// polls       H        H      m H       m H         than a block time later. A miss (m) is retried after a short interval.
/// </code>
/// The phase is learned from the responses, so neither the source's own delay nor clock skew matters. Not thread-safe.
/// </remarks>
/// <param name="period">The longest interval, used while the source fails or its head is stalled.</param>
public sealed class SourcePollSchedule(TimeSpan period)
{
    /// <summary>The shortest interval, for a source that has not limited the rate.</summary>
    public static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(200);

    /// <summary>How much earlier the next poll is after a hit. Doubles with each consecutive hit.</summary>
    private static readonly TimeSpan AdvanceFirst = TimeSpan.FromMilliseconds(50);

    /// <summary>Upper bound on a requested retry delay, so that the source's last report does not expire meanwhile.</summary>
    private static readonly TimeSpan RetryAfterMax = TimeSpan.FromSeconds(20);

    /// <summary>Shrinks the interval with each successful poll after a rate limit error. It halves in about 700 polls.</summary>
    private const double Recovery = 0.999;

    private TimeSpan _interval = IntervalMin;
    private TimeSpan _advance = AdvanceFirst;
    private TimeSpan _overdue;
    private ulong? _head;
    private bool _canPollEarly;

    /// <summary>Records a successful poll, and returns the time from its start to the next one.</summary>
    /// <param name="head">Height of the source's unsafe head.</param>
    public TimeSpan OnHead(ulong head, TimeSpan blockTime)
    {
        _interval = Max(IntervalMin, _interval * Recovery);
        bool isHit = head != _head;
        _head = head;
        if (isHit)
        {
            TimeSpan untilDue = blockTime - _advance;
            _advance = Min(2 * _advance, blockTime / 2);
            _overdue = TimeSpan.Zero;
            _canPollEarly = blockTime > IntervalMin;   // a faster chain is polled at the highest rate anyway
            return Clamp(untilDue);
        }

        // Back off in proportion to the delay, so that a halted chain is not polled at the highest rate.
        TimeSpan retry = Clamp(_overdue / 4);
        _advance = AdvanceFirst;
        _overdue += retry;
        return retry;
    }

    /// <summary>
    /// Records that an untrusted endpoint announced a block, and returns true if the source should be polled now. That is
    /// allowed once per head of the source, and not while its polls are slowed down by a rate limit.
    /// </summary>
    public bool OnAnnounced(ulong number)
    {
        if (!_canPollEarly || number <= _head || _interval > IntervalMin) return false;
        _canPollEarly = false;
        return true;
    }

    /// <summary>Records a poll that the source's rate limit rejected, and returns the time until the next one.</summary>
    /// <param name="retryAfter">The delay that the source requested, or zero.</param>
    public TimeSpan OnRateLimited(TimeSpan retryAfter)
    {
        _interval = Min(2 * _interval, period);
        return Max(period, Min(retryAfter, RetryAfterMax));
    }

    private TimeSpan Clamp(TimeSpan delay) => Min(Max(delay, _interval), period);
}
