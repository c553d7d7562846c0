using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Estimates an RPC endpoint's rate limit, and sets the rate of its token bucket. Not thread-safe.</summary>
/// <remarks>
/// A provider allows a number of calls per second, often with a burst of one second's worth. It rejects the excess, per call or
/// per batch, and rarely gives a retry delay. The limit is therefore estimated from the accepted calls:
/// <code>
/// no rejection yet      as fast as the options allow
/// first rejection       the calls accepted so far equal a full bucket plus its refill
/// later rejections      the calls accepted since the previous rejection
/// no rejection          slightly more each second, while the limit is in use
/// nothing accepted      a smaller burst, and single calls with exponential backoff
/// 10 quiet minutes      no limit, as at the start
/// </code>
/// </remarks>
internal sealed class QuotaEstimator(PeerPolicyOptions options, TokenBucket bucket, TimeSpan start)
{
    /// <summary>
    /// Growth per second until the limit is confirmed. It is high, because the bucket may have held less than one second's worth.
    /// </summary>
    private const double GrowthFirst = 0.5;

    /// <summary>Growth per second once the limit was confirmed.</summary>
    private const double GrowthGentle = 0.03;

    /// <summary>Minimum fraction by which a rejection reduces the limit.</summary>
    private const double RefusedCut = 0.04;

    /// <summary>The limit counts as in use if this fraction of it was consumed.</summary>
    private const double UsedMin = 0.8;

    /// <summary>Interval at which the use of the limit is measured.</summary>
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    /// <summary>Minimum measurement period for a rate estimate.</summary>
    private static readonly TimeSpan CountMin = TimeSpan.FromMilliseconds(500);

    /// <summary>After this much idle time, the provider's bucket is assumed to be full.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(2);

    /// <summary>Gentle growth reaches a true limit within this time. Otherwise the estimate was far too low.</summary>
    private static readonly TimeSpan ConfirmationLifetime = TimeSpan.FromSeconds(30);

    /// <summary>A limit that is in use causes rejections far more often. A transient one must not apply forever.</summary>
    private static readonly TimeSpan LimitLifetime = TimeSpan.FromMinutes(10);

    private static readonly Backoff Pauses = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(10));

    // Calls accepted since the provider's bucket was last known to be full or empty.
    private long _accepted;
    private TimeSpan _countedFrom = start;
    private bool _wasFull = true;
    private double _rateBefore;   // accepted in the period before the count began

    private TimeSpan _periodStart = start;
    private long _acceptedBeforePeriod;
    private TimeSpan _calledAt = start;
    private TimeSpan _refusedAt = TimeSpan.MinValue;
    private TimeSpan _confirmedUntil = TimeSpan.MinValue;
    private TimeSpan _pausedUntil = TimeSpan.MinValue;
    private int _emptyInRow;

    /// <summary>The configured or estimated limit in calls per second; null while the endpoint has rejected no calls.</summary>
    public double? Limit { get; private set; } = options.IsRateConfigured ? options.Rate : null;

    /// <summary>True if the endpoint has accepted no call after several pauses.</summary>
    public bool RejectsEverything => _emptyInRow > 1;

    private int BurstMax => Math.Min(BurstOf(bucket.Rate), options.Burst);

    /// <summary>Returns the burst for a rate: about half a second's worth, which providers accept in one batch.</summary>
    public static int BurstOf(double rate) => (int)Math.Min((rate / 2) + 1, int.MaxValue);

    public TimeSpan PauseLeft(TimeSpan now) => _pausedUntil > now ? _pausedUntil - now : TimeSpan.Zero;

    public void OnAdmitted(TimeSpan now)
    {
        if (now - _calledAt > Idle) CountFrom(now, isFull: true);
        _calledAt = now;
        if (Limit < options.Rate && now - _refusedAt > LimitLifetime) SetLimit(options.Rate, now);
    }

    public void OnResponse(in SentBatch batch, TimeSpan now)
    {
        _accepted += batch.Calls - batch.Refused;
        if (batch.Refused < batch.Calls) _emptyInRow = 0;
        if (batch.RetryAfter > TimeSpan.Zero) PauseUntil(now + batch.RetryAfter);

        // Batches that were sent before the last rejection hit the same limit.
        if (batch.Refused == 0) OnAccepted(now);
        else if (now - batch.Elapsed > _refusedAt) OnRefused(batch, now);
    }

    private void OnAccepted(TimeSpan now)
    {
        if (bucket.Burst < BurstMax) bucket.SetRate(bucket.Rate, now, Math.Min(2 * bucket.Burst, BurstMax));
        if (now - _periodStart < Period) return;
        double used = (_accepted - _acceptedBeforePeriod) / (now - _periodStart).TotalSeconds;
        _periodStart = now;
        _acceptedBeforePeriod = _accepted;
        if (Limit is { } limit && used >= limit * UsedMin)
        {
            SetLimit(limit * (1 + (now < _confirmedUntil ? GrowthGentle : GrowthFirst)), now);
            return;
        }

        // An average over quiet hours, in which only the tip was requested, would be far below the limit.
        CountFrom(now, isFull: true);
        _rateBefore = used;
    }

    private void OnRefused(in SentBatch batch, TimeSpan now)
    {
        // A single pause that the endpoint requests says nothing about its rate, and a new download has too few calls to count.
        bool isSinglePause = batch.RetryAfter > TimeSpan.Zero && _refusedAt < now - LimitLifetime;
        _refusedAt = now;
        if (isSinglePause) return;
        if (batch.Refused == batch.Calls && _accepted == 0)
        {
            // The batch may exceed the provider's burst size, or the daily quota may be exhausted.
            bucket.SetRate(bucket.Rate, now, Math.Min(bucket.Burst, batch.Calls / 4));
            PauseUntil(now + Pauses.After(_emptyInRow++));
            return;
        }

        // The provider's bucket is empty, so discard the local tokens, which would be rejected.
        bucket.TryTake(bucket.Available(now), now);
        double seconds = (now - _countedFrom).TotalSeconds;
        if (!_wasFull && seconds < CountMin.TotalSeconds) return;
        double counted = Math.Max(_rateBefore, _accepted / (_wasFull ? 1 + seconds : seconds));
        if (Limit is not null) _confirmedUntil = now + ConfirmationLifetime;
        SetLimit(Math.Min(counted, (Limit ?? double.MaxValue) * (1 - RefusedCut)), now);
        CountFrom(now, isFull: false);
    }

    private void PauseUntil(TimeSpan end)
    {
        if (end > _pausedUntil) _pausedUntil = end;
    }

    private void SetLimit(double limit, TimeSpan now)
    {
        limit = Math.Clamp(limit, Math.Min(1, options.Rate), options.Rate);
        Limit = limit < options.Rate || options.IsRateConfigured ? limit : null;   // at the maximum: the rejection was transient
        bucket.SetRate(limit, now, Math.Min(BurstOf(limit), options.Burst));
    }

    private void CountFrom(TimeSpan now, bool isFull)
    {
        _countedFrom = now;
        _wasFull = isFull;
        _rateBefore = 0;
        _periodStart = now;
        _accepted = 0;
        _acceptedBeforePeriod = 0;
    }
}
