using OpSync.Codec.Primitives;

namespace OpSync.Sync.Peers;

/// <summary>Adapts the call rate and the batch size for one RPC endpoint to its rate limit.</summary>
/// <remarks>
/// A provider allows a number of calls per second, often with a burst of one second's worth. It rejects the excess, per call or
/// per batch, and rarely gives a retry delay. The limit is therefore estimated from the accepted calls:
/// <code>
/// no rejection yet      as fast as the options allow
/// first rejection       the calls accepted so far equal a full bucket plus its refill
/// later rejections      the calls accepted since the previous rejection
/// no rejection          slightly more each second, while the limit is in use
/// nothing accepted      smaller batches, with exponential backoff
/// </code>
/// Not thread-safe.
/// </remarks>
public sealed class EndpointRateController
{
    /// <summary>Number of calls in the first batch. Header requests waste at most this much of a small provider quota.</summary>
    public const int CallsFirst = 32;

    /// <summary>
    /// Number of batches per second for a rate-limited endpoint. It is low, because some providers limit requests rather than
    /// calls.
    /// </summary>
    public const int RequestsPerSecond = 4;

    /// <summary>
    /// Growth per second after the first rejection. It is high, because the bucket may have held less than one second's worth.
    /// </summary>
    private const double GrowthFirst = 0.5;

    /// <summary>Growth in a second once the limit was confirmed.</summary>
    private const double GrowthGentle = 0.03;

    /// <summary>Minimum fraction by which a rejection reduces the limit.</summary>
    private const double RefusedCut = 0.04;

    /// <summary>The limit counts as in use if this fraction of it was consumed.</summary>
    private const double UsedMin = 0.8;

    /// <summary>After a batch was rejected for its size, a larger one is tried once per this many successful requests.</summary>
    private const int AcceptedBeforeGrowth = 100;

    /// <summary>Minimum measurement period for a rate estimate.</summary>
    private static readonly TimeSpan CountMin = TimeSpan.FromMilliseconds(500);

    /// <summary>After this much idle time, the provider's bucket is assumed to be full.</summary>
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan InitialBackoff = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan BackoffMax = TimeSpan.FromSeconds(10);

    private readonly double _rateMax;
    private readonly bool _isConfigured;
    private readonly int _callsLargest;
    private readonly TokenBucket _bucket;
    private int _callsMax;
    private int _accepted;
    private bool _wasTooMany;
    private double _growth = GrowthFirst;

    // Calls accepted since the provider's bucket was last known to be full or empty.
    private long _granted;
    private TimeSpan _countedFrom;
    private bool _wasFull = true;

    private TimeSpan _growAt;
    private long _grantedBefore;
    private TimeSpan _calledAt;
    private TimeSpan _refusedAt = TimeSpan.MinValue;
    private TimeSpan _backoffUntil = TimeSpan.MinValue;
    private int _emptyInRow;

    public EndpointRateController(RpcEndpointLimits options, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(options);
        _rateMax = options.Rate ?? options.RateMax;
        _isConfigured = options.Rate is not null;

        // A configured rate applies per call, so no batch exceeds one second's worth.
        _callsLargest = (int)Math.Clamp(_rateMax, 1, RpcEndpointLimits.CallsMax);
        _callsMax = Math.Min(CallsFirst, _callsLargest);
        _bucket = new TokenBucket(_rateMax, _callsLargest, now);
        _countedFrom = _growAt = _calledAt = now;
        Limit = options.Rate;
    }

    /// <summary>The configured or estimated limit in calls per second; null while the endpoint has rejected no calls.</summary>
    public double? Limit { get; private set; }

    /// <summary>Returns the remaining backoff.</summary>
    public TimeSpan BackoffLeft(TimeSpan now) => _backoffUntil > now ? _backoffUntil - now : TimeSpan.Zero;

    /// <summary>Maximum number of calls per batch.</summary>
    public int CallsMax => Limit is { } limit ? (int)Math.Clamp(limit / RequestsPerSecond, 1, _callsMax) : _callsMax;

    /// <summary>Reserves calls, possibly for a later time.</summary>
    /// <param name="calls">At least 1. Calls beyond one second's worth add no wait.</param>
    /// <param name="waitMax">The reservation fails if the wait would be longer.</param>
    /// <param name="wait">The delay before making the calls or, on failure, before trying again.</param>
    public bool TryReserve(int calls, TimeSpan waitMax, TimeSpan now, out TimeSpan wait)
    {
        wait = BackoffLeft(now);
        if (wait > TimeSpan.Zero) return false;
        if (!_bucket.TryReserve(Math.Min(calls, _bucket.Burst), now, waitMax, out wait)) return false;
        if (now - _calledAt > Idle) CountFrom(now, isFull: true);
        _calledAt = now + wait;
        return true;
    }

    /// <summary>Handles the response to a batch.</summary>
    /// <param name="refused">Number of calls rejected by the endpoint's rate limit.</param>
    /// <param name="retryAfter">The retry delay that the endpoint requested, or zero.</param>
    /// <param name="sentAt">When the batch was sent.</param>
    public void OnResponse(int calls, int refused, TimeSpan retryAfter, TimeSpan sentAt, TimeSpan now)
    {
        _granted += calls - refused;
        if (refused < calls) _emptyInRow = 0;
        if (retryAfter > TimeSpan.Zero) _backoffUntil = now + retryAfter;
        if (refused == 0) OnGranted(calls, now);
        // Requests sent before the last rejection hit the same limit.
        else if (sentAt > _refusedAt) OnRefused(calls, refused, now);
    }

    /// <summary>Handles a batch that was rejected because it had too many calls or its response would be too large.</summary>
    public void OnTooMany(int calls)
    {
        _wasTooMany = true;
        if (calls > 1 && calls <= _callsMax) _callsMax = calls / 2;
    }

    private void OnGranted(int calls, TimeSpan now)
    {
        // The rejection may have been transient, so occasionally try a larger batch.
        _accepted++;
        bool mayGrow = _wasTooMany ? _accepted % AcceptedBeforeGrowth == 0 : calls >= _callsMax;
        if (mayGrow) _callsMax = Math.Min(_callsLargest, _callsMax * 2);
        if (Limit is not { } limit || now - _growAt < TimeSpan.FromSeconds(1)) return;
        double used = (_granted - _grantedBefore) / (now - _growAt).TotalSeconds;
        _growAt = now;
        _grantedBefore = _granted;
        if (used >= limit * UsedMin) SetLimit(limit * (1 + _growth), now);
    }

    private void OnRefused(int calls, int refused, TimeSpan now)
    {
        _refusedAt = now;
        double seconds = (now - _countedFrom).TotalSeconds;
        if (refused == calls && _granted == 0)
        {
            // The batch may exceed the provider's burst size, or the daily quota may be exhausted.
            _wasTooMany = true;
            _callsMax = Math.Max(1, Math.Min(_callsMax, calls / 4));
            TimeSpan until = now + new Backoff(InitialBackoff, BackoffMax).After(_emptyInRow++);
            if (until > _backoffUntil) _backoffUntil = until;
            return;
        }

        // The provider's bucket is empty, so discard the local tokens, which would be rejected.
        _bucket.TryTake(_bucket.Available(now), now);
        if (!_wasFull && seconds < CountMin.TotalSeconds) return;
        double counted = _granted / (_wasFull ? 1 + seconds : seconds);
        if (Limit is not null) _growth = GrowthGentle;
        SetLimit(Math.Min(counted, (Limit ?? double.MaxValue) * (1 - RefusedCut)), now);
        CountFrom(now, isFull: false);
    }

    private void SetLimit(double limit, TimeSpan now)
    {
        limit = Math.Clamp(limit, Math.Min(1, _rateMax), _rateMax);
        Limit = limit < _rateMax || _isConfigured ? limit : null;   // back at the maximum: the rejection was transient
        _bucket.SetRate(limit, now, (int)Math.Min(limit, _callsLargest));
    }

    private void CountFrom(TimeSpan now, bool isFull)
    {
        _countedFrom = now;
        _wasFull = isFull;
        _growAt = now;
        _granted = 0;
        _grantedBefore = 0;
    }
}
